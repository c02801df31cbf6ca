package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/safetext/spelling"
	"github.com/seambus/seambus/transport"
)

// UnknownError says that a service has no such group, or the group no such topic.
type UnknownError string

func (e UnknownError) Error() string { return string(e) }

// TopicsOf returns the topics of a group that an inbox knows, or that its service declares. If topic is
// not empty, it returns only this one. If there is none, it returns an [UnknownError] with the nearest name.
func TopicsOf(ctx context.Context, in *inbox.Inbox, declared []transport.Subscription, group, topic string) ([]string, error) {
	topics, err := in.Topics(ctx, group)
	if err != nil {
		return nil, err
	}
	active, err := in.Activities(ctx)
	if err != nil {
		return nil, err
	}
	known := slices.Clone(declared)
	for i := range active {
		known = append(known, transport.Subscription{Group: active[i].Group, Topic: active[i].Topic})
	}
	var groups []string
	for _, sub := range known {
		if sub.Group != group {
			groups = append(groups, sub.Group)
		} else if sub.Topic != "" {
			topics = append(topics, sub.Topic)
		}
	}
	slices.Sort(groups)
	slices.Sort(topics)
	topics = slices.Compact(topics)
	switch nearest := spelling.Nearest(group, groups); {
	case len(topics) == 0 && nearest != "":
		return nil, UnknownError(fmt.Sprintf("the service has no group %q (did you mean %q?)", group, nearest))
	case len(topics) == 0:
		return nil, UnknownError(fmt.Sprintf("the service has no group %q: check the name, and whether the group belongs to another service", group))
	case topic == "":
		return topics, nil
	case !slices.Contains(topics, topic):
		return nil, UnknownError(fmt.Sprintf("group %q has no topic %q, choose from: %s", group, topic, strings.Join(topics, ", ")))
	}
	return []string{topic}, nil
}

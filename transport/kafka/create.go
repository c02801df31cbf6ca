package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
)

var _ transport.Creator = (*Settings)(nil)

// CreateMissing creates the topics of needs and RequiredTopics. If Create is nil, they get the
// broker's defaults. Groups need no creation, because a new group starts at the earliest record. See
// [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	settings := *s
	settings.Create = cmp.Or(s.Create, new(TopicSettings))
	settings.RequiredTopics = nil // Open would require the right to write
	var changed, found together.Texts
	opened, err := settings.Open(ctx, transport.Needs{Logger: needs.Logger, Changed: changed.Add})
	if err != nil {
		return err
	}
	t, _ := opened.(*kafkaTransport) // Open always returns this type
	needs.Publishes = slices.Concat(needs.Publishes, s.RequiredTopics)
	errs := together.Each(needs.Topics(), func(topic string) error {
		name := s.names().Topic(topic)
		info, err := t.topic(ctx, name)
		if err == nil {
			found.Add(fmt.Sprintf("topic %q exists (partitions: %d)", name, info.partitions))
		}
		return err
	})
	changed.Report(needs.Changed)
	found.Report(needs.Found)
	return errors.Join(append(errs, t.Close())...)
}

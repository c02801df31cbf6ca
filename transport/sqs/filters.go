package sqs

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/events/header"
)

// SNS drops what the filter of a subscription does not accept, and tells no one. Only the program knows which
// events it handles. So the transport sets no filters, and refuses one that the user has not allowed.

// filterOf returns the names that the filter of a subscription tests. It is empty if there is no filter.
func filterOf(attrs map[string]string) []string { return objectKeys(attrs[filterPolicy]) }

// filtersOnlyTypes reports whether a subscription has a filter that the key alter removes. Any other
// condition may keep events away on purpose, such as those of another tenant.
func filtersOnlyTypes(attrs map[string]string) bool {
	return slices.Equal(filterOf(attrs), []string{header.Type}) && attrs[filterScope] != "MessageBody"
}

// hasEnded reports whether SNS delivers no new messages to a subscription, because its replay has an end.
func hasEnded(attrs map[string]string) bool {
	return slices.Contains(objectKeys(attrs["ReplayPolicy"]), "EndingPoint")
}

// objectKeys returns the sorted keys of a JSON object, and nothing for other text.
func objectKeys(text string) []string {
	var object map[string]json.RawMessage
	_ = json.Unmarshal([]byte(text), &object) // SNS accepts only objects
	return slices.Sorted(maps.Keys(object))
}

// filtersKnownFor is how long requireNoFilter repeats its result without asking SNS.
const filtersKnownFor = 30 * time.Second

// requireNoFilter returns an error unless it is known that no subscription of an SNS topic has a filter.
// Only then do all of them get a message that fails passesFilters.
func (t *Transport) requireNoFilter(ctx context.Context, topic string) error {
	ctx, unlock, err := t.resolve(ctx, topic)
	if err != nil {
		return err
	}
	defer unlock()
	stored, _ := t.filters.Load(topic)
	if r, found := stored.(checkResult); found && time.Since(r.at) < filtersKnownFor {
		return r.err
	}
	if err = t.topics.findFilter(ctx, topic); ctx.Err() == nil {
		t.filters.Store(topic, checkResult{err: err, at: time.Now()})
	}
	return err
}

func (t *snsTopics) findFilter(ctx context.Context, topic string) error {
	arn, err := t.topicARN(ctx, topic)
	if err != nil {
		return err
	}
	for s, err := range t.subscriptions(ctx, arn) {
		if err != nil {
			return err
		}
		if !s.confirmed() {
			continue
		}
		attrs, err := t.subscriptionAttributes(ctx, s.arn)
		if err != nil {
			return fmt.Errorf("read the subscription of %q with sns:GetSubscriptionAttributes: %w", s.endpoint, err)
		}
		if len(filterOf(attrs)) > 0 {
			return fmt.Errorf("the subscription of %q has a filter", s.endpoint)
		}
	}
	return nil
}

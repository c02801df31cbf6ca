package config

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// waitingTopics reports events that wait in an outbox for a topic to which the transport cannot publish, such
// as one without a queue on SQS. The file does not name a program's topics, but its outbox does.
func (x *examination) waitingTopics(ctx context.Context, db *sql.DB, box store) error {
	checks := func(b broker) bool { _, ok := b.Settings.(transport.NeedsChecker); return ok }
	brokers := slices.DeleteFunc(x.config.brokers(), func(b broker) bool { return !checks(b) })
	if len(brokers) == 0 || !x.config.Outboxes[box.path[1]].relays() {
		return nil
	}
	s, err := outboxstore.Open(ctx, db, box.prefix, outboxstore.Patience)
	if err != nil {
		return err
	}
	latest, err := s.LatestTopics(ctx)
	if err != nil {
		return err
	}
	x.mu.Lock()
	for _, t := range latest {
		x.recorded = append(x.recorded, t.Name)
	}
	x.mu.Unlock()
	for _, waiting := range slices.DeleteFunc(latest, func(t outboxstore.Topic) bool { return !t.Waits }) {
		topic := waiting.Name
		for _, b := range brokers {
			needs := x.config.needsOf(b)
			needs.Publishes, needs.Relays = []string{topic}, false
			err := b.Settings.(transport.NeedsChecker).CheckNeeds(needs)
			if err != nil && swap.Route(x.config.Route(topic)).Uses(b.name) {
				x.wrong(fmt.Errorf("events of topic %q wait in the outbox %s: %w", topic, box.path[1], err), b.path...)
			}
		}
	}
	return nil
}

// recordedFor returns the topics that waitingTopics has found, and that use b.
func (x *examination) recordedFor(b broker) []string {
	x.databases.Wait()
	return slices.DeleteFunc(slices.Clone(x.recorded), func(topic string) bool { return !swap.Route(x.config.Route(topic)).Uses(b.name) })
}

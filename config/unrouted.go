package config

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// latestRows is how many rows [examination.waitingTopics] reads. No index finds them by state.
const latestRows = 1000

// waitingTopics reports events that wait in an outbox for a topic to which the transport cannot publish, such
// as one without a queue on SQS. The file does not name a program's topics, but its outbox does.
func (x *examination) waitingTopics(ctx context.Context, db *sql.DB, box store) error {
	checks := func(b broker) bool { _, ok := b.Settings.(transport.NeedsChecker); return ok }
	brokers := slices.DeleteFunc(x.config.brokers(), func(b broker) bool { return !checks(b) })
	if len(brokers) == 0 || !x.config.Outboxes[box.path[1]].relays() {
		return nil
	}
	op, err := outbox.NewOperator(db, outbox.WithTablePrefix(box.prefix))
	if err != nil {
		return err
	}
	rows, err := op.Rows(ctx, outbox.Filter{Newest: true, Limit: latestRows})
	if err != nil {
		return err
	}
	var topics []string
	for i := range rows {
		if slices.Contains([]string{outbox.StatePending, outbox.StateHeld, outbox.StateFailed}, rows[i].State) {
			topics = append(topics, rows[i].Topic)
		}
	}
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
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

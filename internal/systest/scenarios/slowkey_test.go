package scenarios_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

type webhookDue struct {
	Customer string
	Number   int
	Body     string
}

func (webhookDue) EventType() string      { return "webhook.due" }
func (e webhookDue) PartitionKey() string { return e.Customer }

func TestSlowKeyDoesNotDelayOtherKeys(t *testing.T) {
	// The backlog exceeds RabbitMQ's prefetch, and what a partition reads ahead with this budget.
	const backlog, others, slowCustomer = 1200, 20, "slow"
	webhooks := event.NewTopic("webhooks", webhookDue{})
	scenario{
		title: "One key has 1,200 events that take a second each. The other keys of its partition are handled without waiting for them, the slow key " +
			"keeps its order, and no failure is logged.",
		yaml:  "read_ahead: 1MiB\nsubscriptions: {webhooks/sender: {}}",
		slow:  []string{"sql", "NATS"}, // the simulation covers this rule in CI
		needs: "order",
		service: func(s *service) error {
			bus.Handle(s.Bus(), webhooks, "sender", func(ctx context.Context, e webhookDue) error {
				if e.Customer == slowCustomer {
					await.Work(time.Second)
				}
				tx, err := pgxinbox.Tx(ctx)
				if err == nil {
					_, err = tx.Exec(ctx, `INSERT INTO sent VALUES ($1, $2)`, e.Customer, e.Number)
				}
				return err
			})
			return nil
		},
		test: func(t *testing.T, w *world) {
			maps.Copy(w.transport, withPartitions(1)[w.broker])
			w.create()
			w.exec(`CREATE TABLE sent (customer text, number integer, position serial)`)
			a := w.start("a")
			var events []event.Event
			for n := range backlog {
				events = append(events, webhookDue{slowCustomer, n + 1, strings.Repeat("x", 2000)})
			}
			w.record(webhooks, events...)
			if w.scheme != "sqs" { // SQS needs a round trip for every ten events of a key, and has no read-ahead to fill
				w.awaitNoneLeft("the backlog is published", func() int { return w.count(`SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL`) })
			}
			sentTo := func(condition string) int { return w.count(`SELECT count(*) FROM sent WHERE `+condition, slowCustomer) }
			before := sentTo(`customer = $1`) // these were handled while the backlog was published
			for n := range others {
				w.record(webhooks, webhookDue{Customer: fmt.Sprint("customer-", n)})
			}
			w.await("the other keys are handled", func() bool { return sentTo(`customer <> $1`) == others })
			ahead := sentTo(`customer = $1`) - before
			if w.figures = fmt.Sprintf("after %d slow events", ahead); ahead > backlog/10 {
				t.Errorf("the other keys have waited for %d slow events", ahead)
			}

			w.await("the slow key continues", func() bool { return sentTo(`customer = $1`) > before+ahead+1 })
			if n := w.count(`SELECT count(*) FROM (SELECT number, row_number() OVER (ORDER BY position) AS want FROM sent WHERE customer = $1) s
WHERE number <> want`, slowCustomer); n > 0 {
				t.Errorf("%d events of the slow key are out of order", n)
			}
			if logs := a.logs(); strings.Contains(logs, "attempt failed") || strings.Contains(logs, "level=ERROR") {
				t.Errorf("the log reports a failure:\n%s", logs)
			}
			w.wantNoDeadLetter()
			a.kill()
		},
	}.run(t)
}

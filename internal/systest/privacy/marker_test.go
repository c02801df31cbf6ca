package privacy_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

const onSQL = "sql://main?migrate=true"

func TestEncryptedContentAppearsOnlyInHandlers(t *testing.T) {
	t.Parallel()
	run := func(t *testing.T, d dialecttest.Database, broker, style string) {
		if found := throughAllStates(newStage(t, d.Open(t), broker, true), style); found != nil {
			t.Errorf("the marker is in %v", found)
		}
	}
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { run(t, d, onSQL, "Handle") })
	t.Run("watermill-sql", func(t *testing.T) {
		t.Parallel()
		run(t, dialecttest.Postgres(t), "watermill-sql://main?create=true&poll=20ms", "Handle")
	})
	for _, c := range []struct{ name, variable, broker, style string }{
		{"memory", "", "memory", "HandleBatch"},
		{"kafka", "SEAMBUS_KAFKA_BROKERS", "kafka://${env:SEAMBUS_KAFKA_BROKERS}?create.partitions=2", "Each"},
		{"sqs", "SEAMBUS_SQS_ENDPOINT", "sqs://eu-west-1?endpoint=${env:SEAMBUS_SQS_ENDPOINT}&fanout=sns&create=true&long_poll=1s", "Handle"},
		{"nats", "SEAMBUS_NATS_SERVERS", "nats://${env:SEAMBUS_NATS_SERVERS}?create.partitions=2", "Each"},
		{"watermill-kafka", "SEAMBUS_KAFKA_BROKERS", "watermill-kafka://${env:SEAMBUS_KAFKA_BROKERS}?create.partitions=2", "Handle"},
		{"watermill-sqs", "SEAMBUS_SQS_ENDPOINT", "watermill-sqs://eu-west-1?endpoint=${env:SEAMBUS_SQS_ENDPOINT}&create=true&long_poll=1s", "Handle"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if c.variable != "" {
				testlevel.Server(t, c.variable)
			}
			run(t, dialecttest.SQLite(t), c.broker, c.style)
		})
	}
}

func TestSearchFindsTheContentOfPlainEvents(t *testing.T) {
	t.Parallel()
	found := throughAllStates(newStage(t, dialecttest.SQLite(t).Open(t), onSQL, false), "HandleBatch")
	for _, place := range []string{"log", "spans", "broker", "console", "seambus_outbox.payload", "seambus_parked.payload", "seambus_parked.reason"} {
		if !slices.Contains(found, place) {
			t.Errorf("the marker is not in %s, but in %v", place, found)
		}
	}
}

// throughAllStates returns the places that had the marker after one of its steps.
func throughAllStates(s *stage, style string) (found []string) {
	t, ctx, box, in := s.t, s.t.Context(), s.Outbox("main"), s.Inbox()
	var fixed atomic.Bool
	var handled sync.Map
	register(s.Bus(), s.topic, style, func(ctx context.Context, e moved) error {
		switch err := errors.New(e.Street); {
		case fixed.Load():
		case e.ID == "error":
			return err
		case e.ID == "permanent", e.ID == "snapshot":
			return bus.Permanent(err)
		case e.ID == "waiting":
			return bus.RetryAfter(err, time.Hour)
		case e.ID == "panic":
			panic(e)
		case e.ID == "cause":
			return box.Record(ctx, inbox.Tx(ctx), s.topic, move("follow-up"))
		}
		handled.Store(e.ID, e.Street)
		return nil
	})
	wantHandled := func(ids ...string) {
		for _, id := range ids {
			await.That(t, id+" is handled", func() bool { street, _ := handled.Load(id); return street == marker })
		}
	}

	check(t, box.InTx(ctx, func(tx *sql.Tx) error {
		return errors.Join(
			box.Record(ctx, tx, s.topic, moved{"fine", "fine", marker, 2}, moved{"stale", "fine", marker, 1}, move("cause"), move("error"), move("panic"),
				move("permanent"), moved{"held", "permanent", marker, 2}, move("waiting"), move("invalid"), move("validate-panic"), move("undecodable")),
			box.RecordAt(ctx, tx, s.topic, time.Now().Add(time.Hour), move("scheduled")),
			box.RecordAt(ctx, tx, s.topic, time.Now().Add(200*time.Millisecond), move("due")))
	}))
	found = dialecttest.Search(t, s.db, marker)
	start(t, s.Bus())
	check(t, s.Bus().Publish(ctx, s.topic, move("published")))
	wantHandled("fine", "due", "follow-up", "published")
	parked := map[string]string{
		"error": "dead", "panic": "dead", "permanent": "dead", "invalid": "dead", "validate-panic": "dead", "undecodable": "dead",
		"held": "held", "stale": "stale", "waiting": "ready",
	}
	s.awaitParked(parked)
	_, err := in.Backfill(ctx, inbox.Backfill{Group: "mail", Topic: s.topic.Name(), History: snapshot(s.topic), OutOfOrder: true})
	check(t, err)
	parked["snapshot"] = "dead"
	s.awaitParked(parked)
	found = append(found, s.leaks()...)

	// The operator has no keys.
	fixed.Store(true)
	operator := must(inbox.New(s.db))
	order := func(id string) inbox.Order {
		return inbox.Order{Filter: inbox.Filter{ID: id}, By: "ann", Why: "fixed", Stale: id == "stale"}
	}
	must(operator.Discard(ctx, order("invalid")))
	must(operator.TryNow(ctx, order("waiting")))
	for _, id := range []string{"error", "panic", "permanent", "snapshot", "stale"} {
		must(operator.Redrive(ctx, order(id)))
	}
	wantHandled("error", "panic", "permanent", "snapshot", "stale", "held", "waiting")
	s.awaitParked(map[string]string{"invalid": "discarded", "validate-panic": "dead", "undecodable": "dead"})

	_, err = s.db.Exec(`DELETE FROM seambus_inbox WHERE event_id = 'due'`) // as after a restore
	check(t, err)
	handled.Delete("due")
	check(t, operator.Repair(ctx, "mail", s.topic.Name(), must(outbox.NewOperator(s.db)).History(s.topic.Name(), time.Time{}), "ann", "restored"))
	wantHandled("due")
	return append(found, s.leaks()...)
}

func register(b *bus.Bus, topic *event.Topic, style string, fn func(context.Context, moved) error) {
	bus.Subscribe(b, topic, "mail", map[string]bus.SubscribeOption{
		"Handle": bus.On(fn),
		"Each":   bus.OnBatch(bus.Each(fn)),
		"HandleBatch": bus.OnBatch(func(ctx context.Context, events []moved) error {
			for _, e := range events {
				if err := fn(ctx, e); err != nil && len(events) > 1 {
					return fmt.Errorf("%v: %v", events, err) // without the delay, which would apply to all
				} else if err != nil {
					return err
				}
			}
			return nil
		}),
	}[style])
}

func snapshot(topic *event.Topic) inbox.History {
	return inbox.HistoryOf(topic, "", func(context.Context, string) iter.Seq2[event.Event, error] {
		return func(yield func(event.Event, error) bool) { yield(move("snapshot"), nil) }
	})
}

func (s *stage) awaitParked(want map[string]string) {
	s.t.Helper()
	await.Success(s.t, "the events are parked", func() error {
		got := make(map[string]string)
		for _, state := range []string{"", inbox.StateStale} {
			for _, p := range must(s.Inbox().Parked(s.t.Context(), inbox.Filter{State: state})) {
				got[p.ID] = p.State
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("%v, want %v", got, want)
		}
		return nil
	})
}

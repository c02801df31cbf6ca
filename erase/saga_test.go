package erase_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/saga"
)

type confirmed struct{ Name, Instance, Address string }

func (confirmed) EventType() string      { return "confirmed" }
func (e confirmed) EventID() string      { return e.Name }
func (e confirmed) PartitionKey() string { return e.Name[:1] }

var (
	answers = event.NewTopic("answers", confirmed{})
	moves   = saga.Saga[moved]{Name: "billing", Steps: []saga.Step[moved]{
		saga.Start(customers, moved.PartitionKey, func(_ context.Context, i *saga.Instance[moved], e moved) error {
			if i.State.Address = e.Address; e.Name == "a1" {
				i.Finish()
			} else {
				i.SetDeadline("answer", time.Now().Add(time.Hour))
			}
			return nil
		}),
		saga.On(answers, func(e confirmed) string { return e.Instance }, func(_ context.Context, i *saga.Instance[moved], e confirmed) error {
			i.State.Name += e.Name
			return nil
		}),
		saga.OnDeadline("answer", func(context.Context, *saga.Instance[moved]) error { return nil }),
	}}
)

func TestStatesAndEarlyEventsOfSagasAreErased(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const instances = `SELECT concat(id, ':', status) FROM seambus_sagas`
		s, ctx := newScene(t, d), t.Context()
		d.Migrated(t, dialect.SetInbox)
		s.billing = s.shop
		in, err := inbox.New(s.shop)
		s.must(err)
		b, err := bus.New(s.log, bus.WithInbox(in), bus.WithLogger(s.logger))
		s.must(err)
		s.must(moves.Register(b, s.box))
		s.start(s.box.Run)
		s.start(b.Run)
		s.record("a1 b1")
		s.must(s.box.InTx(ctx, func(tx *sql.Tx) error {
			return s.box.Record(ctx, tx, answers, confirmed{"c1", "z", address}, confirmed{"y1", "z", ""})
		}))
		s.awaitRows(s.shop, `SELECT event_id FROM seambus_inbox`, "a1 b1 c1 y1")
		s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state < 3`, "")

		s.recordAt(time.Now().Add(time.Hour), "a2")
		s.erase(erase.Order{Keys: []string{"a"}}, "a1", "a a2")
		s.erase(erase.Order{IDs: []string{"a2"}, Unhandled: true}, "a2", "")
		s.erase(erase.Order{Keys: []string{"a", "c"}}, "a a1 a2", "c1")
		for _, unhandled := range []bool{false, true} {
			s.awaitRows(s.shop, instances, "b:open z:waiting")
			r, err := erase.Events(ctx, s.services(), signed(erase.Order{Keys: []string{"b", "c"}, Unhandled: unhandled}))
			if err != nil || (with(r, erase.Kept) == "") != unhandled {
				t.Fatalf("got %+v, %v", r, err)
			}
		}
		s.wantNothingIn(s.shop)
		s.awaitRows(s.shop, `SELECT partition_key FROM seambus_outbox_scheduled WHERE seq > 0`, "")
		s.awaitRows(s.shop, `SELECT partition_key FROM seambus_audit WHERE event_id = ''`, "a b")

		s.record("z1")
		s.awaitRows(s.shop, instances, "z:open")
		if state, _, err := moves.Read(ctx, s.shop, "z"); err != nil || state.Name != "y1" {
			t.Errorf("the instance got the early events %q, %v, want y1", state.Name, err)
		}
	})
}

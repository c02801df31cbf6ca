package erase_test

import (
	"database/sql"
	"slices"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/storetest"
	"github.com/seambus/seambus/outbox"
)

func TestEventThatIsReplayedAfterTheSearchIsKept(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const pending = `SELECT event_id FROM seambus_outbox WHERE state = 0`
		s := newScene(t, d)
		stopRelay := s.start(s.box.Run)
		s.record("a1")
		s.awaitRows(s.shop, pending, "")
		stopRelay()

		shop := storetest.BeforeBegin(t, d, "FROM seambus_outbox_audit", func() { // the search reads the audit last
			s.did(s.op.Replay(t.Context(), outbox.Order{All: true, By: "bob", Why: "test"}))
		})
		r, err := erase.Events(t.Context(), []erase.Service{{Outboxes: []erase.Tables{{DB: shop}}}}, signed(erase.Order{IDs: []string{"a1"}}))
		if err != nil || with(r, erase.Kept) != "a1" || !slices.Contains(dialecttest.Search(t, s.shop, address), "seambus_outbox.payload") {
			t.Fatalf("want a1 kept with its payload: %+v, %v", r, err)
		}
		s.awaitRows(s.shop, pending, "a1")
	})
}

// The retention may delete a finished instance, and an event may then start a new one with its id.
func TestInstanceThatStartsAgainAfterTheSearchIsKept(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := &scene{T: t, billing: d.Migrated(t, dialect.SetInbox)}
		of, err := dialect.For(s.billing)
		s.must(err)
		run := dbpool.NewRunner(s.billing, of, "")
		replaceInstance := func(status string) {
			s.did(run.Exec(t.Context(), s.billing, `DELETE FROM seambus_sagas {all}`))
			s.did(run.Exec(t.Context(), s.billing, `INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at)
VALUES ('a', 'billing', $1, '{}', '{}', {now}, {now}, {now})`, status))
		}
		replaceInstance("finished")

		billing := storetest.BeforeBegin(t, d, "FROM seambus_sagas WHERE id", func() { replaceInstance("open") })
		r, err := erase.Events(t.Context(), []erase.Service{{Inbox: billing}}, signed(erase.Order{Keys: []string{"a"}}))
		if err != nil || with(r, erase.Kept) != "a" {
			t.Fatalf("want the instance kept: %+v, %v", r, err)
		}
		s.awaitRows(s.billing, `SELECT concat(id, ':', status) FROM seambus_sagas`, "a:open")
		s.awaitRows(s.billing, `SELECT action FROM seambus_audit`, "")
	})
}

// The inbox notes an early event as handled, although its step has yet to run.
func TestEventThatASagaStoresDuringTheSearchIsKeptEverywhere(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s, ctx := newScene(t, d), t.Context()
		d.Migrated(t, dialect.SetInbox)
		in, err := inbox.New(s.shop)
		s.must(err)
		b, err := bus.New(s.log, bus.WithInbox(in), bus.WithLogger(s.logger))
		s.must(err)
		s.must(moves.Register(b, s.box))
		s.start(s.box.Run)
		s.must(s.box.InTx(ctx, func(tx *sql.Tx) error { return s.box.Record(ctx, tx, answers, confirmed{"c1", "z", address}) }))
		s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 0`, "")

		billing := storetest.BeforeNext(t, d, `"early":[`, func() {
			s.start(b.Run)
			s.awaitRows(s.shop, `SELECT event_id FROM seambus_inbox`, "c1")
		})
		services := []erase.Service{{Outboxes: []erase.Tables{{DB: s.shop}}, Inbox: billing}}
		r, err := erase.Events(ctx, services, signed(erase.Order{IDs: []string{"c1"}}))
		if err != nil || with(r, erase.Kept) != "c1" || !slices.Contains(dialecttest.Search(t, s.shop, address), "seambus_outbox.payload") {
			t.Fatalf("want c1 kept with its payload: %+v, %v", r, err)
		}
		s.awaitRows(s.shop, `SELECT action FROM seambus_audit`, "")
	})
}

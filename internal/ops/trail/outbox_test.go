package trail

import (
	"context"
	"slices"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

func TestDroppedScheduledEventIsAStepOfThePublishedEvent(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	db, broker := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox), memory.New()
	defer func() { check(broker.Close()) }()
	_, err := db.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, state, created_at, published_at)
VALUES ('a', 'orders', 'reminder', 3, 1, unixepoch() * 1000000), ('a', 'mails', 'reminder', 3, 1, unixepoch() * 1000000);
INSERT INTO seambus_outbox_scheduled (event_id, topic, type, payload, created_at, due_at) VALUES ('a', 'orders', 'reminder', x'7b7d', 1, 1)`)
	check(err)
	box, err := outbox.New(db, broker)
	check(err)
	op, err := outbox.NewOperator(db)
	check(err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- box.Run(ctx) }()
	await.That(t, "the event is dropped", func() bool {
		known, err := op.Records(ctx, "a")
		return err == nil && len(known.Audit) > 0
	})
	stop()
	check(<-done)

	found, err := ByID(t.Context(), []fleet.Service{fleet.Of("", nil, op)}, "a", Scope{})
	check(err)
	var got []string
	for _, e := range found.Events {
		got = append(got, e.Topic)
		for _, s := range e.Steps {
			got = append(got, s.What)
		}
	}
	if want := []string{"mails", Recorded, Published, "orders", Recorded, Published, Dropped}; !slices.Equal(got, want) {
		t.Errorf("topics and steps are %q, want %q", got, want)
	}
}

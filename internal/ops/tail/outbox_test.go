package tail_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/ops/tail"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

type named struct{ ID string }

func (named) EventType() string      { return "named" }
func (e named) PartitionKey() string { return "" }
func (e named) EventID() string      { return e.ID }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOutboxShowsEachRowOnceAlsoIfItsCommitIsLate(t *testing.T) {
	t.Parallel()
	ctx, db, broker := t.Context(), dialecttest.Postgres(t).Open(t), memory.New()
	defer broker.Close()
	box, err := outbox.New(db, broker, outbox.WithMigrate())
	must(t, err)
	op, err := box.Operator()
	must(t, err)
	next, err := tail.Outbox(ctx, op, func(*outbox.Row) bool { return true })
	must(t, err)

	var want, got []string
	// begin records events, and returns the function that commits them.
	begin := func(name string, n int) func() {
		tx, err := db.BeginTx(ctx, nil)
		must(t, err)
		var ids []string
		for i := range n {
			ids = append(ids, fmt.Sprint(name, i))
			must(t, box.Record(ctx, tx, event.NewTopic("orders", named{}), named{ids[i]}))
		}
		return func() { want = append(want, ids...); must(t, tx.Commit()) }
	}
	read := func() {
		t.Helper()
		await.That(t, "all committed events", func() bool {
			page, err := next(ctx)
			must(t, err)
			for _, msg := range page.Messages {
				got = append(got, msg.UUID)
			}
			return len(got) >= len(want)
		})
		if !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	first, second := begin("first", 1), begin("second", 450) // more than two pages
	begin("third", 2)()
	read()
	second()
	read()
	first()
	read()
	begin("fourth", 1)()
	read()
}

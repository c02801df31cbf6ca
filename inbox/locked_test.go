package inbox_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// While one batch is being handled, another one has three of its events, and events whose rows are
// beside them in the index. The error names these three and no others.
func TestBatchNamesTheEventsThatAnotherTransactionHandles(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	d.DSN += "&innodb_lock_wait_timeout=3600" // a claim that waits would not end
	in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
	if err != nil {
		t.Fatal(err)
	}
	handle := func(first, step, size int, during func()) error {
		var msgs []*message.Message
		for i := range size {
			msgs = append(msgs, deliver(event.Envelope{ID: fmt.Sprintf("%04d", first+i*step), Source: "shop"}))
		}
		return in.Batch(t.Context(), group, msgs, func(context.Context, []*message.Message) error {
			during()
			return nil
		})
	}
	nothing := func() {}
	err = handle(0, 200, 3, func() {
		if err := handle(1, 2, 300, nothing); err != nil {
			t.Errorf("a batch of other events: %v", err)
		}
		err := handle(200, 1, 1, nothing)
		if named, _ := err.(event.BatchError); !consume.IsUncounted(named[0]) {
			t.Errorf("a batch with only a locked event: got %v, want an error that does not count", err)
		}
		err = handle(0, 1, 600, func() { t.Error("handled a batch with locked events") })
		named, _ := err.(event.BatchError)
		if got := slices.Sorted(maps.Keys(named)); !slices.Equal(got, []int{0, 200, 400}) || !consume.IsUncounted(named[0]) {
			t.Errorf("the error names %v, want 0, 200 and 400, not counted: %v", got, err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := handle(0, 1, 600, nothing); err != nil {
		t.Error(err)
	}
	wantStats(t, in, inbox.Stats{Handled: 600, Duplicates: 303})
}

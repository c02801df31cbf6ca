package verify_test

import (
	"context"
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

const day = 24 * time.Hour

// expiring is a durable broker that says that it deletes events after a week. No event waits on it.
type expiring struct {
	transport.Transport
	members *int
}

func (expiring) Capabilities() transport.Capabilities {
	return transport.Capabilities{Name: "expiring", Durable: true}
}

func (expiring) Retention(context.Context, string) (time.Duration, error) { return 7 * day, nil }

func (expiring) Peek(context.Context, string, string, func(*message.Message)) error { return nil }

func (e expiring) Inspect(context.Context, string, string) (transport.GroupState, error) {
	return transport.GroupState{Members: *e.members}, nil
}

// weeks is a scene in which days pass while neither service runs.
type weeks struct {
	*verifytest.Scene
	members int
}

func inWeeks(t *testing.T, fn func(*weeks)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := new(weeks)
		w.Scene = verifytest.NewScene(t, dialecttest.SQLite(t), func(*testing.T, *sql.DB) transport.Transport { return expiring{memory.New(), &w.members} })
		w.Virtual = true
		w.start()
		w.Publish("a1")
		w.Applied("a1")
		fn(w)
	})
}

func (w *weeks) start() { w.Start(); w.members = 1 }

func (w *weeks) stop() { w.Stop(); w.members = 0 }

// pass lets time pass without a running service, and then starts the relay.
func (w *weeks) pass(d time.Duration) {
	w.StopRelay()
	await.Virtual(d)
	w.StopRelay = w.Background(w.newOutbox().Run)
	await.Virtual(time.Second)
}

func (w *weeks) newOutbox() *outbox.Outbox {
	var err error
	w.Outbox, err = outbox.New(w.DB, verifytest.Lossy{Transport: w.Broker, Lost: &w.Lost}, outbox.WithSource("shop"), outbox.WithLogger(verifytest.Quiet))
	w.Must(err)
	return w.Outbox
}

// live lets days pass, in which the group runs often enough to miss nothing.
func (w *weeks) live(days int) {
	for range days / 3 {
		w.stop()
		w.pass(3 * day)
		w.start()
	}
}

// mark publishes an event and waits for its effect. SQLite never deletes the outbox's newest row.
func (w *weeks) mark(id, applied string) {
	w.Publish(id)
	w.Applied(applied)
	w.stop()
	w.pass(time.Minute)
	w.start()
}

func TestEventThatHasExpiredUnreadIsRepairedWithDefaults(t *testing.T) {
	inWeeks(t, func(w *weeks) {
		w.stop()
		w.Publish("a2!")
		w.pass(15 * day) // SQS has the longest default
		w.Repair(verifytest.Signed, "missing Applied=1 Missing=1 Repaired=1 a2")
		w.start()
		w.Applied("a1 a2")
		w.live(9)
		w.mark("a3", "a1 a2 a3")
		w.Want("complete Applied=1")
	})
}

func TestGroupThatMayHaveMissedDeletedEventsIsUnknown(t *testing.T) {
	inWeeks(t, func(w *weeks) {
		w.stop()
		w.Publish("a2!")
		w.pass(22 * day)
		w.Publish("b1!")
		w.pass(time.Minute)
		w.Repair(verifytest.Signed, "missing Missing=1 Repaired=1 b1")
		w.start()
		w.Applied("a1 b1")
		w.Want("unknown Applied=1", "may have missed events")
		w.Options.Since = time.Now().Add(-day)
		w.Want("complete Applied=1")
		w.Options.Since = time.Time{}

		w.live(27)
		w.mark("b2", "a1 b1 b2")
		w.Want("unknown Applied=1", "may have missed events")
		w.live(3)
		w.Want("complete Applied=1")
	})
}

func TestLossThatWasNotRepairedInTimeStaysUnknown(t *testing.T) {
	inWeeks(t, func(w *weeks) {
		w.stop()
		w.Publish("a2!")
		w.pass(8 * day)
		w.start()
		w.live(15)
		w.mark("b1", "a1 b1")
		w.Want("unknown Applied=1", "its lag exceeded the broker's retention")
	})
}

func TestStoppedGroupIsUnknownAfterAnOperatorHasSweptItsEvents(t *testing.T) {
	inWeeks(t, func(w *weeks) {
		w.stop()
		await.Virtual(time.Minute)
		w.Publish("a2!")
		w.Exec(`DELETE FROM seambus_outbox`)
		w.Exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(time.Second))
		w.Want("unknown", "it has not run since then")
	})
}

func TestOrdinaryExpiryOfRowsAndIDsIsComplete(t *testing.T) {
	inWeeks(t, func(w *weeks) {
		w.stop()
		var err error
		w.Inbox, err = inbox.New(w.DB, inbox.WithRetention(14*day))
		w.Must(err)
		w.start()
		w.live(18)
		w.mark("a2", "a1 a2")
		w.Await(`SELECT event_id FROM seambus_inbox`, "a2")
		w.Want("complete Applied=1")
		w.live(12)
		w.Await(`SELECT event_id FROM seambus_outbox`, "a2")
		w.Want("complete Applied=1")
	})
}

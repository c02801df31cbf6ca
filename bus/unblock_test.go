package bus_test

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// rejectVersioned dead-letters the notes whose names end with a digit.
var rejectVersioned = bus.On(func(context.Context, versionedNote) error { return bus.Permanent(errNoStock) })

func TestPassReleasesKeysThatAreAlreadyBlocked(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		r := newRollout(t, d)
		_, stop := r.run(notes, rejectVersioned)
		r.publish("bad1 a b")
		r.awaitKept("bad1:holds a:held b:held")
		stop()

		r.publish("c")
		r.run(notes, rejectVersioned, bus.WithOnDead(bus.PassKey))
		r.publish("d")
		await.That(t, "all events are handled", func() bool { r.mu.Lock(); defer r.mu.Unlock(); return len(r.handled) == 4 })
		r.awaitKept("bad1:dead")
		r.want("a b c d", "bad1:dead", 0)
		if out, err := r.in.Redrive(t.Context(), operator); err != nil || len(out.Refused) != 1 || out.Refused[0].Reason != inbox.ErrOvertaken.Error() {
			t.Errorf("Redrive = %+v, %v, want the dead letter to be refused as overtaken", out, err)
		}
	})
}

func TestPassReleasesAKeyThatAnOldReplicaBlocksDuringTheRollout(t *testing.T) {
	inRollout(t, func(r *rollout) {
		r.run(notes, rejectVersioned, bus.WithOnDead(bus.PassKey))
		r.publish("bad1")
		r.awaitKept("bad1:dead")
		await.Virtual(time.Second)
		deadLetters, err := r.in.Parked(r.t.Context(), inbox.Filter{})
		r.must(err)
		r.must(r.in.Hold().Put(r.t.Context(), &deadLetters[0].DeadLetter))
		r.publish("a b")
		r.awaitKept("bad1:holds a:held b:held")
		await.Virtual(2 * time.Minute)
		r.want("a b", "bad1:dead", 0)
	})
}

func TestPassRedrivesAReadableDeadLetterBeforeItReleasesTheKey(t *testing.T) {
	inRollout(t, func(r *rollout) {
		r.leaveBehind("new1 a", "new1:holds a:held")
		r.run(notes, r.newHandler(), bus.WithOnDead(bus.PassKey))
		await.Virtual(10 * time.Second)
		r.want("new1 a", "", 1)
	})
}

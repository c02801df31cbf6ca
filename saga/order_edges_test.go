package saga_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// The outbox may have an answer that was recorded in time.
func TestDeadlineWaitsWhileAnOutboxCannotBeRead(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		k.send(starts, do("after x 1m"))
		resume := k.pause(t, deadlines)
		await.Virtual(70 * time.Second) // the relay publishes the deadline
		_, err := k.DB().Exec(`ALTER TABLE seambus_outbox RENAME TO away`)
		must(t, err)
		resume()
		await.Virtual(time.Minute)
		must(t, hasLog(k.DB(), "after x 1m"))
		wantText(t, waitOf(t, k.Bus()), "outbox", "cannot be read")

		_, err = k.DB().Exec(`ALTER TABLE away RENAME TO seambus_outbox`)
		must(t, err)
		k.wait(time.Minute)
		must(t, hasLog(k.DB(), "after x 1m, due x"))
	})
}

func TestEventFollowsTheStoredEventsOfItsKeyEvenIfItsTimeIsEarlier(t *testing.T) {
	inKit(t, newSaga(), func(t *testing.T, k kit) {
		began := time.Now()
		resume := k.pause(t, deadlines)
		await.Virtual(3 * time.Minute)
		k.publishAt(t, answers, began.Add(2*time.Minute), do("stored"))
		await.Virtual(5 * time.Second)
		k.publishAt(t, starts, began, do("after x 1m"))
		await.Virtual(5 * time.Second)
		must(t, hasLog(k.DB(), "after x 1m")) // the stored event must follow the deadline

		k.publishAt(t, answers, began, do("behind it"))
		await.Virtual(5 * time.Second)
		resume()
		k.Settle()
		must(t, hasLog(k.DB(), "after x 1m, due x, stored, behind it"))
	})
}

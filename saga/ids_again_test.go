package saga_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/saga"
)

// numbered has an id that a restored producer gives again.
type numbered struct{ Customer string }

func (numbered) EventType() string    { return "numbered" }
func (numbered) PartitionKey() string { return "a" }
func (numbered) EventID() string      { return "order-17" }

func TestStartWithAnOldIDIsTheSameStartOnlyWithTheSameContent(t *testing.T) {
	orders := event.NewTopic("orders", numbered{})
	inKit(t, newSaga(saga.Start(orders, numbered.PartitionKey, func(ctx context.Context, in *instance, _ numbered) error {
		return obey(ctx, in, do("record ship+finish"))
	})), func(t *testing.T, k kit) {
		for _, run := range []struct {
			customer string
			want     int
		}{{"ada", 1}, {"ada", 1}, {"bob", 2}} {
			execAll(t, k, `DELETE FROM seambus_sagas`, `DELETE FROM seambus_inbox`)
			k.Publish(orders, numbered{run.customer})
			k.Settle()
			must(t, hasLog(k.DB(), "record ship+finish"))
			if ids := recordedIDs(t, k.Kit); len(ids) != run.want {
				t.Errorf("after the order of %s the outbox has %q, want %d events", run.customer, ids, run.want)
			}
			k.wait(10 * time.Minute) // a broker may drop copies for a while
		}
	})
}

// keysThatFailOnce is not safe for concurrent use.
type keysThatFailOnce struct {
	keyOfByte

	failed bool
}

func (k *keysThatFailOnce) Current(ctx context.Context) (string, error) {
	if !k.failed {
		k.failed = true
		return "", errors.New("timeout")
	}
	return k.keyOfByte.Current(ctx)
}

func TestFailureOfTheKeysGivesNoRandomID(t *testing.T) {
	t.Parallel()
	ctx := eventid.With(t.Context(), func([]byte) string { return "derived" })
	env, err := results.WithEncryption(new(keysThatFailOnce)).Encode(ctx, do("secret"))
	if err == nil {
		t.Fatalf("the event has the id %q, which a second run does not find", env.ID)
	}
	if !errors.Is(err, event.ErrUnavailable) {
		t.Errorf("the error %v costs an attempt", err)
	}
}

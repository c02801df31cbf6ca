package inbox_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// subscribeAsBus does to an inbox what a bus does when a subscription opens.
func subscribeAsBus(t *testing.T, in *inbox.Inbox, topic string) {
	t.Helper()
	attached, _, err := private.Of(in).Attach(in, topic, transport.SubscriberConfig{Group: "billing"}, consume.Types{Ignored: map[string]bool{"": false}})
	must(t, err)
	_, err = attached.Replay.Subscribe(t.Context(), topic)
	must(t, err)
	must(t, attached.Replay.Close())
}

// runAndStop stops Run before its first statement.
func runAndStop(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	stop()
	must(t, in.Run(ctx))
}

func TestAStopBeforeTheSweepStillStoresTheSettings(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		in := b.again(t)
		for i, topic := range []string{"orders", "opened-late"} {
			subscribeAsBus(t, in, topic)
			runAndStop(t, in)
			if got := one[int](t, b.db, `SELECT count(types) FROM seambus_retentions WHERE began_at > 0 AND ids > 0`); got != i+1 {
				t.Errorf("after topic %q, %d subscriptions have stored their settings, want %d", topic, got, i+1)
			}
			sweep(t, in)
		}
	})
}

func TestAStopKeepsTheSettingsOfTheNextRelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBundle(t, 1)
		old := b.service(t, "billing", "orders", shortRetentions...)
		b.service(t, "billing", "orders")
		runAndStop(t, old)
		if got := one[int64](t, b.db, `SELECT ids FROM seambus_retentions WHERE grp = 'billing'`); got != int64(inboxstore.DefaultRetention) {
			t.Errorf("ids are kept for %d ns, want %v", got, inboxstore.DefaultRetention)
		}
	})
}

func TestASimulatedCrashStoresNoSettings(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	subscribeAsBus(t, b.in, "orders")
	ctx, stop := context.WithCancel(crash.With(t.Context(), func(context.Context, crash.Point) error { return errors.New("crashed") }))
	stop()
	must(t, b.in.Run(ctx))
	if got := one[int](t, b.db, `SELECT count(*) FROM seambus_retentions`); got != 0 {
		t.Errorf("%d subscriptions have stored their settings, want none", got)
	}
}

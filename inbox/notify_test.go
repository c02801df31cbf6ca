package inbox_test

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

func TestOnPostgresANotificationAnnouncesARedrive(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	operator := (&bundle{db: d.Migrated(t, dialect.SetInbox)}).elsewhere(t)
	operator.hold(t, keyed("e1", "k"))

	// This channel stands for the relay or the transport, whose connection the replay shares.
	db := d.Open(t)
	other := hint.Open(t.Context(), db, "seambus_held", time.Minute, slog.Default)
	ctx, cancel := context.WithCancel(t.Context())
	var hints atomic.Int32
	var listening sync.WaitGroup
	listening.Go(func() { other.Listen(ctx, hint.Source{}, func(hint.Hint) { hints.Add(1) }) })
	defer listening.Wait()
	defer cancel()
	await.That(t, "the pool listens", func() bool { return hints.Load() > 0 })

	in, err := inbox.New(db)
	noError(t, err)
	replay, err := in.Replay(transport.SubscriberConfig{Group: group})
	noError(t, err)
	defer replay.Close()
	messages, err := replay.Subscribe(ctx, "orders")
	noError(t, err)

	before := hints.Load()
	_, err = operator.in.Redrive(t.Context(), fixed)
	noError(t, err)
	await.That(t, "the redrive is announced", func() bool { return hints.Load() > before })
	await.Receive(t, "the event is replayed", messages).Ack()
}

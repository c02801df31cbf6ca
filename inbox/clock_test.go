package inbox_test

import (
	"context"
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

const wrongBy = 30 * 24 * time.Hour

// withClock runs fn in a process whose clock is ahead of the server's by this time.
func withClock(t *testing.T, d dialecttest.Database, ahead time.Duration, fn func(t *testing.T, in *inbox.Inbox)) {
	t.Helper()
	now := time.Now().Add(ahead)
	synctest.Test(t, func(t *testing.T) {
		await.Virtual(time.Until(now))
		db, err := sql.Open(d.Driver, d.DSN)
		must(t, err)
		defer db.Close()
		in, err := inbox.New(db, inbox.WithDeadLetterRetention(24*time.Hour))
		must(t, err)
		fn(t, in)
	})
}

func clockMessage(ctx context.Context, id string) *message.Message {
	msg := message.NewMessage(id, []byte(`{}`))
	msg.Metadata = message.Metadata{event.MetaSpecVersion: "1.0", event.MetaID: id, header.Source: "shop", header.Type: "order.placed"}
	msg.SetContext(transport.WithDelivery(ctx, &transport.Delivery{Topic: "orders", Group: "billing"}))
	return msg
}

func TestDelayEndsByTheClockOfTheDatabase(t *testing.T) {
	t.Parallel()
	for name, clocks := range map[string]struct{ writer, reader time.Duration }{
		"the writer is ahead":  {writer: wrongBy},
		"the reader is behind": {reader: -wrongBy},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
				d.Migrated(t, dialect.SetInbox)
				withClock(t, d, clocks.writer, func(t *testing.T, in *inbox.Inbox) {
					_, err := in.Delay(clockMessage(t.Context(), "late"), 0)
					must(t, err)
				})
				withClock(t, d, clocks.reader, func(t *testing.T, in *inbox.Inbox) {
					replays, err := in.Replay(transport.SubscriberConfig{Group: "billing"})
					must(t, err)
					defer replays.Close()
					due, err := replays.Subscribe(t.Context(), "orders")
					must(t, err)
					await.Receive(t, "the event is replayed", due).Ack()
				})
			})
		})
	}
}

func TestDeadLettersAgeByTheClockOfTheDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetInbox)
		withClock(t, d, -wrongBy, func(t *testing.T, in *inbox.Inbox) {
			subscription := consume.LetterWriter{Store: in}
			_, err := subscription.Write(clockMessage(t.Context(), "given up"), consume.Attempt{}, event.ErrPermanent)
			must(t, err)
			letter := event.DeadLetter{Message: clockMessage(t.Context(), "put"), Topic: "orders", Group: "billing"}
			must(t, in.Put(t.Context(), &letter))
			letter.ID, letter.Time = "with its own time", time.Now()
			must(t, in.Put(t.Context(), &letter))
		})
		withClock(t, d, wrongBy, func(t *testing.T, in *inbox.Inbox) {
			must(t, in.Put(t.Context(), &event.DeadLetter{Message: clockMessage(t.Context(), "ahead"), Topic: "orders", Group: "billing"}))
			_, err := in.Sweep(t.Context())
			must(t, err)
			backlog, err := in.Backlog(t.Context())
			must(t, err)
			if backlog.Dead[""]+backlog.Dead[event.Class(event.ErrPermanent)] != 3 || backlog.Oldest > 24*time.Hour {
				t.Errorf("got %+v, want three new letters: only the one with its own time is old", backlog)
			}
		})
	})
}

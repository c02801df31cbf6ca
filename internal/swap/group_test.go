package swap

import (
	"database/sql"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

func newGroup(t *testing.T, db *sql.DB) *Group {
	d, err := dialect.For(db)
	if err != nil {
		t.Fatal(err)
	}
	return &Group{
		Subscription: transport.Subscription{Topic: "orders", Group: "billing"}, Inbox: NewInbox(inboxstore.NewRoutes(db, d)),
		Retention: time.Hour, Log: slog.New(slog.DiscardHandler),
		Identify: func(msg *message.Message) (string, string, bool) { return "shop", msg.UUID, msg.UUID != "ignored" },
	}
}

func wantAdmitted(t *testing.T, g *Group) {
	msg := message.NewMessage("1", nil)
	msg.Metadata[markHeader] = mark{Change: Change{"a", "b", 1, true}, kind: onlyCopy}.String()
	if !g.Admits(msg) {
		t.Error(g.Waits())
	}
}

func TestWorkersShareOneCheckOfAChange(t *testing.T) {
	t.Parallel()
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)
	db.SetMaxOpenConns(1)
	g := newGroup(t, db)
	var workers sync.WaitGroup
	for range 64 {
		workers.Go(func() { wantAdmitted(t, g) })
	}
	if workers.Wait(); db.Stats().WaitCount > 0 {
		t.Errorf("%d statements have waited for another one", db.Stats().WaitCount)
	}
}

func TestANewGroupIsAdmittedWithoutTheRightToReadRetentions(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetInbox)
		wantAdmitted(t, newGroup(t, d.Limited(t, "SELECT ON seambus_routes", "SELECT ON seambus_inbox").Open(t)))
	})
}

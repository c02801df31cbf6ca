package inboxstore

import (
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

func TestASkippedCopyIsNotedOnceUnlessTheGroupHasItsID(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		must := func(err error) {
			if t.Helper(); err != nil {
				t.Fatal(err)
			}
		}
		db := d.Migrated(t, dialect.SetInbox)
		of, err := dialect.For(db)
		must(err)
		r := NewRoutes(db, of)
		_, err = r.run.Exec(t.Context(), db, insertIDText, "billing", "shop", "handled", "orders", "k", 0, 0)
		must(err)
		for _, id := range []string{"handled", "gone", "gone", strings.Repeat("\x00\xff", 300)} {
			msg := message.NewMessage(id, nil)
			msg.Metadata[header.Source] = "shop"
			must(r.NoteSkipped(t.Context(), transport.Subscription{Topic: "orders", Group: "billing"}, msg, "test"))
		}
		ids, err := dbpool.Collect(t.Context(), r.run, db, dbpool.Column[string], `SELECT event_id FROM seambus_audit ORDER BY seq`)
		must(err)
		if len(ids) != 2 || ids[0] != "gone" {
			t.Errorf("the audit names %q, want gone and the unreadable id", ids)
		}
	})
}

package replay

import (
	"database/sql"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestIdleReplaysShareAPollThatIsNewEnough(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		of, err := dialect.For(db)
		if err != nil {
			t.Fatal(err)
		}
		store, err := inboxstore.Open(t.Context(), db, of, sql.LevelDefault)
		if err != nil {
			t.Fatal(err)
		}
		set := NewSet(Config{Store: store})
		for range 2 {
			set.listen()
		}
		billing, mail := inboxstore.Subscription{Group: "billing", Topic: "orders"}, inboxstore.Subscription{Group: "mail", Topic: "orders"}
		before := time.Now().Add(-time.Second)
		if set.mayHaveWork(t.Context(), billing, before) {
			t.Error("an empty inbox has work")
		}

		if _, err := db.Exec(`INSERT INTO seambus_held (grp, topic, partition_key, state, since) VALUES ('billing', 'orders', 'a', 'replay', '2001-01-01')`); err != nil {
			t.Fatal(err)
		}
		if set.mayHaveWork(t.Context(), billing, before) {
			t.Error("the second replay has not used the first one's answer")
		}
		set.Wake()
		if !set.mayHaveWork(t.Context(), billing, set.wokenAt()) || set.mayHaveWork(t.Context(), mail, set.wokenAt()) {
			t.Error("after a wake, only billing must have work")
		}

		_ = db.Close()
		if !set.mayHaveWork(t.Context(), mail, time.Now()) {
			t.Error("a failed query counts as an answer")
		}
	})
}

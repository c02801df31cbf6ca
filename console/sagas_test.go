package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func (s *site) addInstance(id, status string, due time.Duration) {
	s.t.Helper()
	began := time.Now().Add(due - 24*time.Hour).UnixMicro()
	_, err := s.DB.Exec(`INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at)
VALUES (?, 'checkout', ?, '{"street":"<b>Elm","paid":true}', '{"deadlines":{"stock":{"at":"2031-01-02T03:04:05Z"}},
"skipped":[{"eventId":"e9","type":"order.placed","reason":"started before"}]}', ?, ?, ?)`, id, status, began, began, time.Now().Add(due).UnixMicro())
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestSagaInstancesAreShownAndOverdueOnesListed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.addInstance("young", "open", time.Hour)
	s.addInstance("done", "finished", -time.Hour)
	s.has(s.get(http.StatusOK, "sagas"), "No instance is open too long")
	s.addInstance("late", "open", -time.Hour)
	s.has(s.get(http.StatusOK, "sagas"), `href="key?key=late"`, "stock")
	s.has(s.get(http.StatusOK, "key?key=late&payload=1"), "should have finished", "2031-01-02", "&lt;b&gt;Elm", "started before")
	private := newSiteOn(t, s.DB, console.WithoutPayloads())
	if strings.Contains(s.get(http.StatusOK, "key?key=late")+private.get(http.StatusOK, "key?key=late&payload=1"), "Elm") {
		t.Error("a page shows the state without being asked or allowed to")
	}
	s.User.Changes = false
	s.has(s.get(http.StatusOK, "key?key=late&payload=1"), "does not show states to you")
	if _, err := s.DB.Exec(`DROP TABLE seambus_sagas`); err != nil {
		t.Fatal(err)
	}
	s.has(s.get(http.StatusOK, "sagas"), "Some instances are unknown")
}

func TestSagaListShowsWhichInstancesWaitForADeadLetter(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newSiteOn(t, d.Migrated(t, dialect.SetInbox, dialect.SetOutbox))
		kind, err := dialect.For(s.DB)
		must(t, err)
		exec := func(text string) {
			t.Helper()
			_, err := dbpool.NewRunner(s.DB, kind, "").Exec(t.Context(), s.DB, text)
			must(t, err)
		}
		const running, overdue = `'null', '{}', {now}, {now}, {later 86400000000})`, `'null', '{}', {now}, {now}, {ago 86400000000})`
		exec(`INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES
('stuck', 'shipping', 'open', ` + running + `, ('stuck', 'other', 'open', ` + running + `, ('free', 'shipping', 'open', ` + running + `,
('early', 'shipping', 'waiting', ` + overdue)
		for _, key := range []string{"stuck", "free", "early"} {
			s.Die(key, key, "no such street")
		}
		exec(`UPDATE seambus_parked SET state = 'discarded' WHERE event_id = 'free'`)
		page := s.get(http.StatusOK, "sagas")
		const waits = `"><span class="state">waits for 1 dead letter<`
		s.has(page, `stuck</a></td><td>shipping</td><td data-label="Dead letters"><a class="bad" href="key?key=stuck`+waits, `key=early`+waits, "<td>not started</td>",
			`stuck</a></td><td>other</td><td data-label="Dead letters">–`, `free</a></td><td>shipping</td><td data-label="Dead letters">–`)
		exec(`DROP TABLE seambus_parked`)
		s.has(s.get(http.StatusOK, "sagas"), `free</a></td><td>shipping</td><td data-label="Dead letters">unknown`)
	})
}

func TestErasedEventIsShownAsErased(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("e1", "41", "no such street")
	_, err := s.Inbox.Erase(t.Context(), inbox.EraseRequest{
		Group: "shipping", Topic: "orders", Source: "shop", ID: "e1", Key: "41", Unhandled: true, By: "ada", Why: "request 7",
	})
	if err != nil {
		t.Fatal(err)
	}
	s.has(s.get(http.StatusOK, "event?id=e1&payload=1"), `class="erased"`, "by ada: request 7", "error texts are erased")
	s.has(s.get(http.StatusOK, "audit"), "erase", "request 7")
}

package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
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
	if _, err := s.DB.Exec(`DROP TABLE seambus_sagas`); err != nil {
		t.Fatal(err)
	}
	s.has(s.get(http.StatusOK, "sagas"), "Some instances are unknown")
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

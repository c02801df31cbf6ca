package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/consoletest"
)

func TestOverviewCountsTheLastHour(t *testing.T) {
	t.Parallel()
	s := visit(t, consoletest.NewCalm(t).Serve())
	for n := range 7 {
		s.Handle(fmt.Sprint("a", n))
	}
	if _, err := s.DB.Exec(`UPDATE seambus_inbox SET handled_at = handled_at - 3601000000 WHERE event_id IN ('a0', 'a1')`); err != nil {
		t.Fatal(err)
	}
	for n, age := range []time.Duration{2 * time.Hour, time.Minute, 0} {
		_, err := s.DB.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, created_at, state) VALUES (?, 'orders', 'order.placed', ?, 3)`,
			fmt.Sprint("e", n), time.Now().Add(-age).UnixMicro())
		if err != nil {
			t.Fatal(err)
		}
	}
	s.has(s.get(http.StatusOK, "./"), `"Handled per hour">5</td>`, `"Recorded per hour">2</td>`, "No problems.")
}

func TestUsersWithTheRightPauseAndResumeASubscription(t *testing.T) {
	t.Parallel()
	s := visit(t, consoletest.NewCalm(t).Serve())
	s.Handle("a")
	s.has(s.get(http.StatusOK, "./"), `<a href="subscription?s=&amp;group=shipping&amp;topic=orders#pause">Pause …</a>`)
	page := "subscription?group=shipping&topic=orders"
	order := form(s.get(http.StatusOK, page))
	s.do(http.StatusBadRequest, http.MethodPost, "pause", order) // without a reason
	order.Set("why", "<b>the depot moves</b>")
	s.User.Changes = false
	s.do(http.StatusForbidden, http.MethodPost, "pause", order)
	if text := s.get(http.StatusOK, page) + s.get(http.StatusOK, "./"); strings.Contains(text, "<button>Pause") || strings.Contains(text, "Pause …") {
		t.Error("a reader is offered to pause")
	}
	s.User.Changes = true
	s.do(http.StatusForbidden, http.MethodPost, "pause", order, "Sec-Fetch-Site", "cross-site")
	if s.Pause() != nil {
		t.Fatal("paused without the right")
	}
	s.has(s.do(http.StatusOK, http.MethodPost, "pause", order), "paused</strong> by ada", "&lt;b&gt;the depot moves", "Resume …")
	s.has(s.get(http.StatusOK, "./"), "paused</strong> by ada", "&lt;b&gt;the depot moves", "Resume …")
	if p := s.Pause(); p == nil || p.By != "ada" || p.Why != "<b>the depot moves</b>" {
		t.Errorf("pause %+v", p)
	}
	order.Set("why", "a second reason")
	s.has(s.do(http.StatusConflict, http.MethodPost, "pause", order), "ada has already paused this group", "Your reason was not saved")
	order = form(s.get(http.StatusOK, page))
	order.Set("why", "it has moved")
	s.has(s.do(http.StatusOK, http.MethodPost, "pause", order), "Status: fine", "<button>Pause")
	s.has(s.get(http.StatusOK, "./"), "No problems.", "Pause …")
	s.has(s.get(http.StatusOK, "audit"), "<td>pause</td>", "<td>resume</td>", "it has moved")
	order.Set("action", "delete")
	s.do(http.StatusBadRequest, http.MethodPost, "pause", order)
	s.do(http.StatusNotFound, http.MethodPost, "pause", url.Values{"why": {"x"}})
}

// The history of an event names the pause that it waits for.
func TestHistoryNamesThePause(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Handle("earlier")
	record := func(id string, state int, published time.Time) {
		t.Helper()
		_, err := s.DB.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, created_at, published_at, state) VALUES (?, 'orders', 'order.placed', ?, ?, ?)`,
			id, published.UnixMicro(), published.UnixMicro(), state)
		if err != nil {
			t.Fatal(err)
		}
	}
	record("before", 3, time.Now().Add(-time.Hour))
	if _, err := s.Inbox.Pause(t.Context(), inbox.Pause{Group: "shipping", Topic: "orders", By: "bob", Why: "the depot moves"}); err != nil {
		t.Fatal(err)
	}
	record("after", 3, time.Now().Add(time.Second))
	record("unpublished", 0, time.Now())
	s.Die("dead", "1", "no warehouse")
	s.order(s.firstCause(), url.Values{"action": {"redrive"}})
	for _, id := range []string{"after", "unpublished", "dead"} {
		s.has(s.get(http.StatusOK, "event?id="+id), "a pause: bob paused the group", "the depot moves")
	}
	if page := s.get(http.StatusOK, "event?id=before"); strings.Contains(page, "bob paused") {
		t.Errorf("an event that may have been handled before the pause waits for it:\n%s", page)
	}
}

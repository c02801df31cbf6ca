package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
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
	s.has(s.get(http.StatusOK, "./"), `"Recently handled">5 <small class="soft">in 1 hour<`, `"Recently recorded">2 <small class="soft">in 1 hour<`, "No problems.")

	// The overview reads 3,000 events. It says how long these took, and projects nothing.
	_, err := s.DB.Exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'shipping', 'shop', 'h' || n, 'orders', '', ? FROM `+dialecttest.Numbers(3000), time.Now().Add(-20*time.Minute).UnixMicro())
	if err != nil {
		t.Fatal(err)
	}
	if page := s.get(http.StatusOK, "./"); !regexp.MustCompile(`"Recently handled">3,000 <small class="soft">in 2\d minutes<`).MatchString(page) {
		t.Errorf("the page lacks the count and its time:\n%s", page)
	}
}

func TestOnlyASubscriptionOfTheServiceCanBePaused(t *testing.T) {
	t.Parallel()
	s := visit(t, consoletest.NewOn(t, consoletest.New(t).DB, console.Service{Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}}}))
	s.Die("a", "1", "no warehouse")
	order := func(action, group, topic string) url.Values {
		return url.Values{"action": {action}, "group": {group}, "topic": {topic}, "why": {"test"}}
	}
	const nearest = "did you mean &#34;shipping&#34;?"
	page := s.get(http.StatusOK, "subscription?group=shippig&topic=orders")
	if s.has(page, nearest); strings.Contains(page, "<button>Pause") {
		t.Error("the page offers to pause an unknown group")
	}
	s.has(s.do(http.StatusNotFound, http.MethodPost, "pause", order("pause", "shippig", "orders")), nearest, "--force")
	s.has(s.do(http.StatusNotFound, http.MethodPost, "pause", order("pause", "shipping", "order")), "choose from: orders")
	if p := s.Pause(); p != nil {
		t.Fatalf("paused: %+v", p)
	}

	// One group has never run, and the other has only a dead letter.
	for _, group := range []string{"billing", "shipping"} {
		s.has(s.get(http.StatusOK, "subscription?topic=orders&group="+group), "<button>Pause")
		s.has(s.do(http.StatusOK, http.MethodPost, "pause", order("pause", group, "orders")), "<button>Resume")
	}
	// The command has paused this one with --force.
	if _, err := s.Inbox.Pause(t.Context(), inbox.Pause{Group: "new", Topic: "orders", By: "bob", Why: "not yet"}); err != nil {
		t.Fatal(err)
	}
	s.has(s.get(http.StatusOK, "subscription?topic=orders&group=new"), "<button>Resume")
	s.do(http.StatusOK, http.MethodPost, "pause", order("resume", "new", "orders"))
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

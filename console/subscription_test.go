package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/transport"
)

// handle lets group shipping handle an event of topic orders.
func (s *site) handle(id string) {
	s.t.Helper()
	msg := message.NewMessage(id, nil)
	msg.Metadata = message.Metadata{event.MetaID: id, event.MetaType: "order.shipped", event.MetaSource: "shop"}
	msg.SetContext(transport.WithDelivery(s.t.Context(), &transport.Delivery{Topic: "orders", Group: "shipping"}))
	_, err := s.in.Middleware("")(func(*message.Message) ([]*message.Message, error) { return nil, nil })(msg)
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestOverviewCountsTheLastHour(t *testing.T) {
	t.Parallel()
	s := newCalmSite(t)
	for n := range 7 {
		s.handle(fmt.Sprint("a", n))
	}
	if _, err := s.db.Exec(`UPDATE seambus_inbox SET handled_at = handled_at - 3601000000 WHERE event_id IN ('a0', 'a1')`); err != nil {
		t.Fatal(err)
	}
	for n, age := range []time.Duration{2 * time.Hour, time.Minute, 0} {
		_, err := s.db.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, created_at, state) VALUES (?, 'orders', 'order.placed', ?, 3)`,
			fmt.Sprint("e", n), time.Now().Add(-age).UnixMicro())
		if err != nil {
			t.Fatal(err)
		}
	}
	s.has(s.get(http.StatusOK, "./"), `"Handled per hour">5</td>`, `"Recorded per hour">2</td>`, "No problems.")
}

func TestUsersWithTheRightPauseAndResumeASubscription(t *testing.T) {
	t.Parallel()
	s := newCalmSite(t)
	s.handle("a")
	s.has(s.get(http.StatusOK, "./"), `<a href="subscription?s=&amp;group=shipping&amp;topic=orders">Pause …</a>`)
	page := "subscription?group=shipping&topic=orders"
	order := form(s.get(http.StatusOK, page))
	s.do(http.StatusBadRequest, http.MethodPost, "pause", order) // without a reason
	order.Set("why", "<b>the depot moves</b>")
	s.user.Changes = false
	s.do(http.StatusForbidden, http.MethodPost, "pause", order)
	if text := s.get(http.StatusOK, page) + s.get(http.StatusOK, "./"); strings.Contains(text, "<button>Pause") || strings.Contains(text, "Pause …") {
		t.Error("a reader is offered to pause")
	}
	s.user.Changes = true
	s.do(http.StatusForbidden, http.MethodPost, "pause", order, "Sec-Fetch-Site", "cross-site")
	if s.pause() != nil {
		t.Fatal("paused without the right")
	}
	s.has(s.do(http.StatusOK, http.MethodPost, "pause", order), "paused</strong> by ada", "&lt;b&gt;the depot moves", "Resume …")
	if p := s.pause(); p == nil || p.By != "ada" || p.Why != "<b>the depot moves</b>" {
		t.Errorf("pause %+v", p)
	}
	order.Set("why", "a second reason")
	s.has(s.do(http.StatusConflict, http.MethodPost, "pause", order), "ada has already paused this group", "Your reason was not saved")
	order = form(s.get(http.StatusOK, page))
	order.Set("why", "it has moved")
	s.has(s.do(http.StatusOK, http.MethodPost, "pause", order), "No problems.", "Pause …")
	s.has(s.get(http.StatusOK, "audit"), "<td>pause</td>", "<td>resume</td>", "it has moved")
	order.Set("action", "delete")
	s.do(http.StatusBadRequest, http.MethodPost, "pause", order)
	s.do(http.StatusNotFound, http.MethodPost, "pause", url.Values{"why": {"x"}})
}

// The history of an event names the pause that it waits for.
func TestHistoryNamesThePause(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.handle("earlier")
	record := func(id string, state int, published time.Time) {
		t.Helper()
		_, err := s.db.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, created_at, published_at, state) VALUES (?, 'orders', 'order.placed', ?, ?, ?)`,
			id, published.UnixMicro(), published.UnixMicro(), state)
		if err != nil {
			t.Fatal(err)
		}
	}
	record("before", 3, time.Now().Add(-time.Hour))
	if _, err := s.in.Pause(t.Context(), inbox.Pause{Group: "shipping", Topic: "orders", By: "bob", Why: "the depot moves"}); err != nil {
		t.Fatal(err)
	}
	record("after", 3, time.Now().Add(time.Second))
	record("unpublished", 0, time.Now())
	s.die("dead", "1", "no warehouse")
	s.order(s.firstCause(), url.Values{"action": {"redrive"}})
	for _, id := range []string{"after", "unpublished", "dead"} {
		s.has(s.get(http.StatusOK, "event?id="+id), "a pause: bob paused the group", "the depot moves")
	}
	if page := s.get(http.StatusOK, "event?id=before"); strings.Contains(page, "bob paused") {
		t.Errorf("an event that may have been handled before the pause waits for it:\n%s", page)
	}
}

// pause returns the only pause, or nil.
func (s *site) pause() *inbox.Pause {
	s.t.Helper()
	all, err := s.in.Pauses(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	if len(all) == 0 {
		return nil
	}
	return &all[0]
}

func TestBrowserPausesAndResumesASubscription(t *testing.T) {
	for name, width := range map[string]int64{"desk": 1200, "phone": 390} {
		t.Run(name, func(t *testing.T) {
			s := newCalmSite(t)
			s.user = console.User{Name: "ada", Reads: true, Changes: true}
			s.handle("a")
			b := openBrowser(t, width)
			b.run(chromedp.Navigate(s.url), chromedp.Click(`main a[href^=subscription]`))
			b.is("the page explains a pause", `document.querySelector(".order button").textContent === "Pause"`)
			b.run(chromedp.SendKeys(`#why`, "the depot moves"), chromedp.Click(`.order button`))
			b.is("the overview shows the pause", `document.querySelector(".paused") && document.body.innerText.includes("the depot moves")`)
			b.is("nothing is wider than the screen", `document.documentElement.scrollWidth <= innerWidth`)
			if s.pause() == nil {
				t.Error("the subscription is not paused")
			}
			b.run(chromedp.Click(`main a[href^=subscription]`))
			b.is("the page offers to resume", `document.querySelector(".order button").textContent === "Resume"`)
			b.run(chromedp.SendKeys(`#why`, "it has moved"), chromedp.Click(`.order button`))
			b.is("the overview shows no pause", `document.querySelector(".notice.good")`)
			if s.pause() != nil {
				t.Error("the subscription is still paused")
			}
			b.quiet()
		})
	}
}

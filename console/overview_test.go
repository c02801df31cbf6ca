package console_test

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// brokerWith returns a broker on which group shipping reads topic orders, and the group's member.
func brokerWith(t *testing.T) (*memory.Transport, transport.Subscriber) {
	tr := memory.New()
	t.Cleanup(func() { tr.Close() })
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "shipping", Concurrency: 1})
	must(t, err)
	_, err = sub.Subscribe(t.Context(), "orders")
	must(t, err)
	return tr, sub
}

func siteWith(t *testing.T, broker transport.Inspector) *site {
	return newSiteOf(t, dialecttest.SQLite(t).Migrated(t, dialect.SetInbox, dialect.SetOutbox),
		console.Service{Broker: broker, Subscriptions: []transport.Subscription{{Topic: "orders", Group: "shipping"}}})
}

// answered waits for the broker's first answer.
func (s *site) answered() *site {
	await.That(s.t, "the broker answers", func() bool { return !strings.Contains(s.get(http.StatusOK, "./"), "not answered yet") })
	return s
}

func newCalmSite(t *testing.T) *site {
	tr, _ := brokerWith(t)
	return siteWith(t, tr).answered().served()
}

// Set SEAMBUS_TEST_SCREENSHOTS to a directory to keep pictures of the pages.
func TestBrowserShowsARedOverview(t *testing.T) {
	b := openBrowser(t, 1200)
	for _, c := range []struct{ name, problem, lag, members string }{
		{"consumer", "stopped", "2", "0"}, {"relay", "unpublished", "0", "1"}, {"broker", "unreachable", "unknown", "unknown"},
	} {
		tr, member := brokerWith(t)
		state := 3
		switch c.name {
		case "consumer":
			must(t, member.Close())
			must(t, tr.Publisher().Publish("orders", message.NewMessage("a", nil), message.NewMessage("b", nil)))
		case "relay":
			state = 0
		case "broker":
			must(t, tr.Close())
		}
		s := siteWith(t, tr).answered().served()
		_, err := s.db.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, created_at, state) VALUES ('a', 'orders', 'order.placed', ?, ?)`,
			time.Now().Add(-5*time.Minute).UnixMicro(), state)
		must(t, err)
		b.run(chromedp.Navigate(s.url))
		b.is("the overview is red", `getComputedStyle(document.querySelector("#status")).borderLeftColor === "rgb(169, 47, 39)"`)
		for selector, want := range map[string]string{
			"#status .state": c.problem, ".map .bad .state": c.problem, "[data-label=Lag]": c.lag, "[data-label=Members]": c.members,
		} {
			b.is(c.name, fmt.Sprintf(`document.querySelector(%q).textContent === %q`, selector, want))
		}
		for _, width := range []int64{1200, 390} {
			_, err := chromedp.Call(b.ctx, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width, Height: 1100, DeviceScaleFactor: 1})
			must(t, err)
			b.is("nothing scrolls sideways", fmt.Sprintf(`innerWidth === %d && [...document.querySelectorAll("html, table")].every(e => e.scrollWidth <= e.clientWidth + 1)`, width))
			if dir := os.Getenv("SEAMBUS_TEST_SCREENSHOTS"); dir != "" {
				picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
				must(t, err)
				must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d.png", c.name, width)), picture, 0o600))
			}
		}
	}
	b.quiet()
}

type silentBroker struct{}

func (silentBroker) Inspect(ctx context.Context, _, _ string) (transport.GroupState, error) {
	<-ctx.Done()
	return transport.GroupState{}, ctx.Err()
}

func TestOverviewDoesNotWaitForASilentBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := siteWith(t, silentBroker{})
		for _, wants := range [][]string{{"Status: unknown"}, {"Status: critical", `<rect class="gap" x="58"`}} {
			began := time.Now()
			s.has(s.get(http.StatusOK, "./"), append(wants, `"Lag">unknown`)...)
			if took := time.Since(began); took > 0 {
				t.Errorf("the page waited for %v of virtual time", took)
			}
			await.Virtual(75 * time.Second)
		}
	})
}

func TestOverviewWithoutABrokerIsNotGreen(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.has(s.get(http.StatusOK, "./"), "Status: unknown", "No group is known")
	s.handle("a")
	s.has(s.get(http.StatusOK, "./"), "Status: unknown", "Its lag is unknown")
}

var nextLink = regexp.MustCompile(`rel="next" href="([^"]+)"`)

// allPages returns a list with all its further pages.
func (s *site) allPages(link string) string {
	page := s.get(http.StatusOK, link)
	if next := nextLink.FindStringSubmatch(page); next != nil {
		page += s.allPages(html.UnescapeString(next[1]))
	}
	return page
}

func TestLargestCauseComesFirstAndEachOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, name := range []string{"ann", "bob", "eve"} {
		s.die(name, name, fmt.Sprintf("mail %q: dial tcp %s.mail:25: refused", name, name))
	}
	for n := range 22 {
		s.die(fmt.Sprint(n), fmt.Sprint(n), "reason "+string(rune('a'+n)))
	}
	// An earlier release has stored another id, which is the last of all.
	_, err := s.db.Exec(`UPDATE seambus_parked SET cause = 'ffffffffffffffff' WHERE cause = ?`, s.causeOf("ann"))
	must(t, err)
	counts := regexp.MustCompile(`class="count">(\d+)`).FindAllStringSubmatch(s.allPages("dead"), -1)
	if len(counts) != 23 || counts[0][1] != "3" {
		t.Errorf("the causes have the counts %v", counts)
	}
	s.get(http.StatusOK, "cause?id="+s.causeOf("bob"))
}

func TestScheduledEventsAreListed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.has(s.get(http.StatusOK, "scheduled"), "No event is scheduled")
	_, err := s.db.Exec(`WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 51)
INSERT INTO seambus_outbox_scheduled (event_id, topic, type, due_at) SELECT '<b>' || i, 'orders', 'order.due', ? FROM s`, time.Now().Add(60*time.Hour).UnixMicro())
	must(t, err)
	pages := s.allPages("scheduled")
	if s.has(pages, "&lt;b&gt;51"); strings.Count(pages, "in 2 days") != 51 {
		t.Errorf("want 51 events:\n%s", pages)
	}
}

//go:build browser

package browser_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

const (
	releaseError = `charge the card: pq: column "currency" of relation "payments" does not exist`
	longID       = "0193f2a7-5c1e-7b42-9d3a-6f1e2b8c4d5"
)

// badRelease returns a site on which every page has rows.
func badRelease(t *testing.T) *consoletest.Site {
	t.Helper()
	broker, _ := consoletest.Broker(t)
	s := consoletest.NewOn(t, consoletest.New(t).DB,
		console.Service{Name: "warehouse", Broker: broker, Subscriptions: []transport.Subscription{{Topic: "orders", Group: "shipping"}}},
		console.WithVerification(func() *verify.Report {
			return &verify.Report{Status: verify.Complete, At: time.Now(), Groups: []verify.Group{{Service: "warehouse", Topic: "orders", Group: "shipping", Status: verify.Complete}}}
		}))
	for n := range 6 {
		s.Fail(fmt.Sprint(longID, n), fmt.Sprint("order-", 40+n), releaseError)
	}
	s.Fail("slow", "order-50", "<img src=x> call the depot: context deadline exceeded")
	for n := range 3 {
		s.Die(fmt.Sprint("dead-", n), fmt.Sprint("order-", n), "no warehouse delivers to https://maps.example.com/addresses/AAAAAAAABBBBBBBBCCCCCCCCDDDDDDDDEEEEEEEEFFFFFFFF")
	}
	s.Wait("held", "order-1")
	s.Die("stale", "order-9", "version 1 came after version 2")
	for _, text := range []string{
		`UPDATE seambus_parked SET state = 'stale', grp = 'billing' WHERE event_id = 'stale'`,
		`WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 999) INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'shipping', 'shop', 'h' || i, 'orders', '', ?1 - 3600000000 + i * 3000000 + i * i % 97 * 900000 FROM s`,
		`INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, types)
VALUES ('shipping', 'orders', 1209600e9, 0, 0, 0, '{"ignored":{"order.paid":false,"order.shipped":false,"":true}}')`,
		`INSERT INTO seambus_outbox (event_id, topic, type, partition_key, created_at, state) VALUES ('placed', 'orders', 'order.placed', 'order-1', ?1, 3)`,
		`INSERT INTO seambus_outbox_scheduled (event_id, topic, type, partition_key, due_at) VALUES ('reminder', 'orders', 'order.due', 'order-1', ?1 + 9e9)`,
		`INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ('order-1', 'fulfilment', 'open', '{}', '{}', ?1, ?1, ?1)`,
	} {
		_, err := s.DB.Exec(text, time.Now().UnixMicro())
		must(t, err)
	}
	_, err := s.Inbox.Pause(t.Context(), inbox.Pause{Group: "billing", Topic: "orders", By: "alexandra", Why: "the accounting database moves to another region tonight"})
	must(t, err)
	return s.AwaitBroker().Serve()
}

// brokenWords lists the words of up to 20 characters that stand on two lines.
const brokenWords = `(() => {
	const broken = [], texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), range = document.createRange();
	while (texts.nextNode()) {
		for (const word of texts.currentNode.data.matchAll(/[^\s-]+/g)) {
			range.setStart(texts.currentNode, word.index);
			range.setEnd(texts.currentNode, word.index + word[0].length);
			if (word[0].length <= 20 && new Set([...range.getClientRects()].map(line => line.top)).size > 1) broken.push(word[0]);
		}
	}
	return broken;
})()`

func TestBrowserFitsWordsIntoTheirColumns(t *testing.T) {
	s := badRelease(t)
	s.AddSchedule()
	dead, err := s.Inbox.Parked(t.Context(), inbox.Filter{ID: "dead-0"})
	must(t, err)
	b := openConsole(t, 1200)
	check := func(name string) {
		t.Helper()
		for _, width := range []int64{360, 390, 1024, 1280} {
			b.resize(width, 800)
			broken, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](brokenWords))
			must(t, err)
			wide, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](`[...document.querySelectorAll("html, table.cards")].some(e => e.scrollWidth > e.clientWidth + 1)`))
			must(t, err)
			if len(broken) > 0 || wide {
				t.Errorf("%s at %d pixels: broken words: %q; scrolls sideways: %t", name, width, broken, wide)
			}
		}
		b.screenshots(name)
	}
	for _, link := range []string{
		"", "subscription?group=shipping&topic=orders", "subscription?topic=orders&group=shippig", "dead", "cause?id=" + dead[0].Cause, "waiting", "scheduled", "stale", "sagas", "verify", "audit",
		strings.Replace(consoletest.ScheduleLink, "s=&", "s=warehouse&", 1),
		"letters?error=maps&since=2h", "letters?state=held", "letters?state=discarded", "confirm?state=stale&action=redrive&all=1",
		"event?id=dead-0", "key?key=order-1", "search?q=order-1", "search?q=currency", "confirm?action=discard&all=1&upto=99&cause=" + dead[0].Cause,
	} {
		b.run(chromedp.Navigate(s.URL + link))
		check("page-" + regexp.MustCompile(`\W+`).ReplaceAllString(fmt.Sprintf("%.16s", link), "-"))
	}
	b.confirm("3 dead letters")
	b.is("all are discarded", `document.getElementById("state").textContent.includes("Done")`)
	check("job")
	b.run(chromedp.Navigate(s.URL))
	check("overview-with-job")
	b.quiet()
}

func (b *browser) resize(width, height int64) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width, Height: height, DeviceScaleFactor: 1})
	must(b.t, err)
	b.is("the page has its width", fmt.Sprint("innerWidth === ", width))
}

// screenshots saves the page at two widths and in both colour schemes, if SEAMBUS_TEST_SCREENSHOTS
// names a directory.
func (b *browser) screenshots(name string) {
	b.t.Helper()
	if os.Getenv("SEAMBUS_TEST_SCREENSHOTS") == "" {
		return
	}
	for _, width := range []int64{390, 1280} {
		b.resize(width, 400)
		height, err := chromedp.Run(b.ctx, chromedp.Evaluate[int64](`document.documentElement.scrollHeight`))
		must(b.t, err)
		b.resize(width, height)
		for _, scheme := range []string{"dark", "light"} {
			_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
				Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
			})
			must(b.t, err)
			b.screenshot(fmt.Sprintf("%s-%d-%s", name, width, scheme))
		}
	}
}

// screenshot saves the visible part of the page, if SEAMBUS_TEST_SCREENSHOTS names a directory.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	if dir := os.Getenv("SEAMBUS_TEST_SCREENSHOTS"); dir != "" {
		picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		must(b.t, err)
		must(b.t, os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o600))
	}
}

// After a bad release the overview shows the error. One click leads to the group, and one more to an event.
func TestBrowserLeadsFromTheOverviewToAFailingEvent(t *testing.T) {
	for name, width := range screens {
		t.Run(name, func(t *testing.T) {
			b := openConsole(t, width)
			b.run(chromedp.Navigate(badRelease(t).URL))
			b.is("the overview counts the events", `document.querySelector("[data-label=Failing]").textContent === "7"`)
			b.is("the overview shows the error", `document.querySelector(".detail .reason").innerText.includes("does not exist")`)
			if name == "desk" {
				b.screenshots("readme") // docs/console.png
			}
			b.run(chromedp.Click(`.cards a.group`))
			b.is("the group's page has both causes", `document.querySelectorAll("#failing + .causes li").length === 2`)
			b.is("it has the whole error of an example", fmt.Sprintf(`document.querySelector(".error").innerText === %q`, releaseError))
			b.is("an error stays text", `!document.querySelector("main img") && document.body.innerText.includes("<img src=x>")`)
			b.is("the charts have bars", `document.querySelector("#lag rect") && document.querySelector("#rate rect.rate")`)
			b.run(chromedp.Click(`#failing + .causes a`))
			b.is("the event has the whole error", fmt.Sprintf(`document.querySelector(".event") && document.body.innerText.includes(%q)`, releaseError))
			b.quiet()
		})
	}
}

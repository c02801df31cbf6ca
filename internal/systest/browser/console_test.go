//go:build browser

package browser_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// screens has widths in pixels.
var screens = map[string]int64{"desk": 1200, "phone": 390}

// someScreens returns only the narrow screen, on which more can go wrong. In make soak it returns all.
func someScreens() map[string]int64 {
	if testlevel.Soaking() {
		return screens
	}
	return map[string]int64{"phone": screens["phone"]}
}

// An operator finds the cause of an incident, tries the fix on one event, and then redrives the
// rest.
func TestBrowserRepairsAnIncident(t *testing.T) {
	for name, width := range screens {
		t.Run(name, func(t *testing.T) {
			s := consoletest.New(t).Serve()
			for n := range 5 {
				s.Die(fmt.Sprint("a", n), fmt.Sprint(40+n), fmt.Sprintf("order %d: depot does not answer", 40+n))
			}
			b := openConsole(t, width)
			b.run(chromedp.Navigate(s.URL))
			b.is("the overview shows the letters", `document.querySelector("tr.bad [data-label='Dead letters'] a").textContent === "5"`)
			b.is("the group is not called dead", `document.querySelector("tr.bad .state").textContent === "has dead letters"`)
			b.run(chromedp.Click(`tr.bad [data-label="Dead letters"] a`))
			b.is("the cause is there", `document.querySelector(".causes .reason").textContent.includes("depot does not answer")`)
			b.run(chromedp.Click(`.causes a`))
			b.is("the letters are there", `document.querySelectorAll(".tick input").length === 5`)
			b.is("nothing is wider than the screen", `document.documentElement.scrollWidth <= innerWidth`)

			b.run(chromedp.SendKeys(`input[name=first]`, "1"), chromedp.Click(`button[value=redrive]`))
			b.confirm("1 dead letter")
			b.is("one letter is redriven", `document.getElementById("state").textContent.includes("Done: 1 of 1 dead letter")`)
			if n := s.Dead(); n != 4 {
				t.Errorf("%d dead letters are left, want 4", n)
			}

			b.run(chromedp.Click(`main a[href=dead]`))
			b.is("the others are there", `document.querySelector(".causes .count").textContent === "4"`)
			b.run(chromedp.Click(`.causes a`))
			b.is("the letters are there", `document.querySelectorAll(".tick input").length === 4`)
			b.run(chromedp.Click(all), chromedp.Click(`button[value=redrive]`))
			b.confirm("4 dead letters")
			b.is("all are redriven", `document.getElementById("state").textContent.includes("Done: 4 of 4 dead letters")`)
			if n := s.Dead(); n != 0 {
				t.Errorf("%d dead letters are left", n)
			}
			b.quiet()
		})
	}
}

// confirm enters a reason and sends the order.
func (b *browser) confirm(count string) {
	b.t.Helper()
	b.is("the confirmation counts", `document.getElementById("count").textContent === "`+count+`"`)
	b.run(chromedp.SendKeys(`#why`, "the depot is back"), chromedp.Click(`.order button`))
	b.is("the order has begun", `document.getElementById("state")`)
}

// Set SEAMBUS_TEST_SCREENSHOTS to a directory to keep pictures of the pages.
func TestBrowserShowsARedOverview(t *testing.T) {
	b := openConsole(t, 1200)
	for _, c := range []struct{ name, problem, lag, members string }{
		{"consumer", "stopped", "2", "0"}, {"relay", "events not published", "0", "1"}, {"broker", "cannot be checked", "unknown", "unknown"},
	} {
		tr, member := consoletest.Broker(t)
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
		s := consoletest.NewWithBroker(t, tr).AwaitBroker().Serve()
		_, err := s.DB.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, created_at, state) VALUES ('a', 'orders', 'order.placed', ?, ?)`,
			time.Now().Add(-5*time.Minute).UnixMicro(), state)
		must(t, err)
		b.run(chromedp.Navigate(s.URL))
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

func TestBrowserPausesAndResumesASubscription(t *testing.T) {
	for name, width := range someScreens() {
		t.Run(name, func(t *testing.T) {
			s := consoletest.NewCalm(t).Serve()
			s.User = console.User{Name: "ada", Reads: true, Changes: true}
			s.Handle("a")
			b := openConsole(t, width)
			b.run(chromedp.Navigate(s.URL), chromedp.Click(`main a[href$="#pause"]`))
			b.is("the page explains a pause", `document.querySelector(".order button").textContent === "Pause"`)
			b.run(chromedp.SendKeys(`#why`, "the depot moves"), chromedp.Click(`.order button`))
			b.is("the page shows the pause", `document.querySelector(".paused") && document.body.innerText.includes("the depot moves")`)
			b.is("nothing is wider than the screen", `document.documentElement.scrollWidth <= innerWidth`)
			if s.Pause() == nil {
				t.Error("the subscription is not paused")
			}
			b.run(chromedp.Click(`main a[href$="#pause"]`))
			b.is("the page offers to resume", `document.querySelector(".order button").textContent === "Resume"`)
			b.run(chromedp.SendKeys(`#why`, "it has moved"), chromedp.Click(`.order button`))
			b.is("the page shows no pause", `document.querySelector(".notice.good")`)
			if s.Pause() != nil {
				t.Error("the subscription is still paused")
			}
			b.quiet()
		})
	}
}

func TestBrowserCopiesATest(t *testing.T) {
	s := consoletest.New(t).Serve()
	s.User = console.User{Reads: true, Payloads: true}
	s.Die("41-2", "41", "no warehouse")
	b := openConsole(t, 1200)
	b.resize(1200, 300)
	b.run(chromedp.Navigate(s.URL+"event?id=41-2"), chromedp.Click(`a[href*=payload]`))
	b.is("the payload is on the screen", `scrollY > 0 && document.querySelector("pre").getBoundingClientRect().top < innerHeight`)
	b.is("the page has a test", `document.querySelector(".test summary")`) // the stylesheet moves what is clicked next
	b.run(chromedp.Click(`.test summary`), chromedp.Click(`.test pre`))
	b.is("a click selects the whole test", `getSelection().toString().trim().startsWith("package events_test") && getSelection().toString().trim().endsWith("}")`)
	b.quiet()
}

// An operator looks for an old key, and then searches all events for those that its event has caused.
func TestBrowserSearchesAllEventsOfAKey(t *testing.T) {
	for name, width := range someScreens() {
		t.Run(name, func(t *testing.T) {
			s := consoletest.NewHurried(t).Serve()
			b := openConsole(t, width)
			b.run(chromedp.Navigate(s.URL), chromedp.SendKeys(`#q`, "old"), chromedp.Click(`.search button`))
			b.is("the search finds the key", `document.querySelector(".found a").textContent === "e1"`)
			b.run(chromedp.Click(`.found a[href^=key]`))
			b.is("nothing is wider than the screen", `document.documentElement.scrollWidth <= innerWidth`)
			b.is("the event is there", `document.querySelector(".event h2 a").textContent === "e1"`)
			b.run(chromedp.Click(`.event h2 a`))
			b.is("the page offers to search for what the event caused", `document.querySelector('main a[href="event?id=e1&all=1"]')`)
			b.run(chromedp.Click(`main a[href*="all=1"]`))
			b.is("the caused event is there", `document.querySelector(".caused a").textContent === "e5000"`)
			b.quiet()
		})
	}
}

package console_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/internal/await"
)

func chromium(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("SEAMBUS_CHROMIUM"); path != "" {
		return path
	}
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	const remedy = "no Chromium here: run scripts/services chromium, which prints where it is, or name one in SEAMBUS_CHROMIUM"
	if os.Getenv("CI") == "true" {
		t.Fatal(remedy)
	}
	t.Skip(remedy)
	return ""
}

// browser is a real browser with one page.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu       sync.Mutex
	problems []string // errors in the browser's log, for example of the content security policy
}

func openBrowser(t *testing.T, width int64) *browser {
	t.Helper()
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chromium(t)), chromedp.NoSandbox,
		chromedp.UserDataDir(t.TempDir()), chromedp.Flag("disable-background-networking", true), chromedp.WSURLReadTimeout(time.Minute))
	ctx, cancelAll := chromedp.NewExecAllocator(t.Context(), opts...)
	b := &browser{t: t}
	var cancelTab context.CancelFunc
	b.ctx, cancelTab = chromedp.NewContext(ctx, chromedp.WithListener(func(ev any) {
		if e, ok := ev.(*log.EventEntryAdded); ok && (e.Entry.Level == log.EntryLevelError || e.Entry.Level == log.EntryLevelWarning) {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.problems = append(b.problems, e.Entry.Text+" "+e.Entry.URL)
		}
	}))
	t.Cleanup(func() {
		if err := chromedp.Cancel(b.ctx); err != nil && !errors.Is(err, context.Canceled) {
			t.Log(err)
		}
		cancelTab()
		cancelAll()
	})
	b.run()
	_, err := chromedp.Call(b.ctx, log.Enable, cdp.Empty{})
	_, sizeErr := chromedp.Call(b.ctx, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
		Width: width, Height: 800, DeviceScaleFactor: 1, Mobile: width < 600,
	})
	// A click takes several commands, and fails if the page reloads between them. So a page's timer
	// fires only in reloadsUntil.
	_, timerErr := chromedp.Call(b.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `window.setInterval = (fire, ms) => { if (ms > 0) window.fireTimer = fire }`,
	})
	if err = errors.Join(err, sizeErr, timerErr); err != nil {
		t.Fatal(err)
	}
	return b
}

func (b *browser) run(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// is waits until the page is loaded and an expression is true. An evaluation may fail while a page
// changes.
func (b *browser) is(what, expression string) {
	b.t.Helper()
	ask := func() bool {
		ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("document.readyState === 'complete' && Boolean("+expression+")"))
		return err == nil && ok
	}
	if !await.Until(ask) {
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("location.href + document.body.innerText"))
		b.t.Fatalf("never happened: %s: %s\n%.2000s", what, expression, text)
	}
}

// reloadsUntil fires the timer of each page once, until the expression is true on a page.
func (b *browser) reloadsUntil(what, expression string) {
	b.t.Helper()
	b.is(what, `!window.fired && (`+expression+` || (window.fired = true, fireTimer(), false))`)
}

// quiet checks that the browser has logged no error.
func (b *browser) quiet() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.problems) > 0 {
		b.t.Errorf("the browser complains: %q", b.problems)
	}
}

// The overview is loaded again from time to time, but not while a user types a search or has clicked on
// a link.
func TestBrowserRefreshesOnlyIfThePageIsNotInUse(t *testing.T) {
	b := openBrowser(t, 1200)
	b.run(chromedp.Navigate(newSite(t).url))
	b.is("the first page is marked", `window.first = true`)
	b.run(chromedp.Click(`#q`))
	b.is("the page stays while the search field is in use", `refresh() === undefined && window.first`)
	b.is("the page stays while another one loads", `document.activeElement.blur() === undefined && dispatchEvent(new Event("beforeunload")) && refresh() === undefined`)
	b.is("the page is still there", `window.first && !(leaving = false)`)
	b.is("the page is loaded again", `document.activeElement.blur() === undefined && refresh() === undefined && !window.first`)
	b.quiet()
}

// An operator finds the cause of an incident, tries the fix on one event, and then redrives the
// rest.
func TestBrowserRepairsAnIncident(t *testing.T) {
	for name, width := range map[string]int64{"desk": 1200, "phone": 390} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			for n := range 5 {
				s.die(fmt.Sprint("a", n), fmt.Sprint(40+n), fmt.Sprintf("order %d: depot does not answer", 40+n))
			}
			b := openBrowser(t, width)
			b.run(chromedp.Navigate(s.url))
			b.is("the overview shows the letters", `document.querySelector("tr.bad a").textContent === "5"`)
			b.run(chromedp.Click(`tr.bad a`))
			b.is("the cause is there", `document.querySelector(".causes .reason").textContent.includes("depot does not answer")`)
			b.run(chromedp.Click(`.causes a`))
			b.is("the letters are there", `document.querySelectorAll("input[type=checkbox]").length === 5`)
			b.is("nothing is wider than the screen", `document.documentElement.scrollWidth <= innerWidth`)

			b.run(chromedp.Click(`input[value=first]`), chromedp.Click(`button[value=redrive]`))
			b.confirm("1 dead letter")
			b.reloadsUntil("one letter is redriven", `document.getElementById("state").textContent.includes("Done: 1 of 1 dead letter")`)
			if n := s.dead(); n != 4 {
				t.Errorf("%d dead letters are left, want 4", n)
			}

			b.run(chromedp.Click(`main a[href=dead]`))
			b.is("the others are there", `document.querySelector(".causes .count").textContent === "4"`)
			b.run(chromedp.Click(`.causes a`))
			b.is("the letters are there", `document.querySelectorAll("input[type=checkbox]").length === 4`)
			b.run(chromedp.Click(`button[value=redrive]`))
			b.confirm("4 dead letters")
			b.reloadsUntil("all are redriven", `document.getElementById("state").textContent.includes("Done: 4 of 4 dead letters")`)
			if n := s.dead(); n != 0 {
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

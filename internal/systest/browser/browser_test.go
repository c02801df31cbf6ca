package browser_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/testlevel"
)

func TestMain(m *testing.M) {
	code := m.Run()
	chromium.stop()
	if code == 0 {
		if err := goleak.Find(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// chromium is the process that all tests share, because its start costs more than a test. The tests
// are not parallel: only one page can have the focus.
var chromium = process{stop: func() {}}

type process struct {
	ctx  context.Context // nil until it has started
	stop func()
}

// started returns the context of the process. The first call starts it.
func (p *process) started(t *testing.T) context.Context {
	t.Helper()
	path := testlevel.Server(t, "SEAMBUS_CHROMIUM")
	if p.ctx != nil {
		return p.ctx
	}
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox,
		chromedp.Flag("disable-background-networking", true), chromedp.WSURLReadTimeout(2*time.Minute))
	allocator, free := chromedp.NewExecAllocator(context.Background(), opts...)
	ctx, cancel := chromedp.NewContext(allocator)
	stop := func() {
		_ = chromedp.Cancel(ctx) // asks it to end; free kills it otherwise
		cancel()
		free()
	}
	if err := chromedp.Do(ctx); err != nil {
		stop()
		t.Fatal(err)
	}
	*p = process{ctx: ctx, stop: stop}
	return ctx
}

// browser is a page in a real browser.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu       sync.Mutex
	problems []string // errors in the browser's log, for example of the content security policy
}

func openBrowser(t *testing.T, width int64) *browser {
	t.Helper()
	ctx := chromium.started(t)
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

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

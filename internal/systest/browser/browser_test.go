//go:build browser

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
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestMain(m *testing.M) {
	var err error
	if exampleDir, err = os.MkdirTemp("", "seambus-browser-"); err != nil {
		panic(err)
	}
	code := m.Run()
	chromium.stop()
	_ = os.RemoveAll(exampleDir)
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

// otherHost is a name for loopback that the browser does not trust as it trusts localhost.
const otherHost = "ops.example"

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
		chromedp.Flag("disable-background-networking", true), chromedp.Flag("host-resolver-rules", "MAP "+otherHost+" 127.0.0.1"),
		chromedp.Flag("no-proxy-server", true), chromedp.WSURLReadTimeout(2*time.Minute))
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

func openPage(t *testing.T, width, height int64, scale float64) *browser {
	t.Helper()
	ctx := chromium.started(t)
	b := &browser{t: t}
	var cancelTab context.CancelFunc
	b.ctx, cancelTab = chromedp.NewContext(ctx, chromedp.WithListener(b.listen))
	t.Cleanup(func() {
		if err := chromedp.Cancel(b.ctx); err != nil && !errors.Is(err, context.Canceled) {
			t.Log(err)
		}
		cancelTab()
	})
	b.run()
	_, err := chromedp.Call(b.ctx, log.Enable, cdp.Empty{})
	_, sizeErr := chromedp.Call(b.ctx, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
		Width: width, Height: height, DeviceScaleFactor: scale, Mobile: width < 600,
	})
	must(t, errors.Join(err, sizeErr))
	return b
}

// openConsole opens a page for the console.
func openConsole(t *testing.T, width int64) *browser {
	t.Helper()
	return openPage(t, width, 800, 1)
}

// listen collects the errors and warnings of the page.
func (b *browser) listen(ev any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch ev := ev.(type) {
	case *runtime.EventExceptionThrown:
		b.problems = append(b.problems, ev.ExceptionDetails.Text)
	case *runtime.EventConsoleAPICalled:
		if ev.Type == runtime.ConsoleAPICalledTypeError || ev.Type == runtime.ConsoleAPICalledTypeWarning {
			b.problems = append(b.problems, fmt.Sprint(ev.Type, " ", ev.Args))
		}
	case *log.EventEntryAdded:
		if ev.Entry.Level == log.EntryLevelError || ev.Entry.Level == log.EntryLevelWarning {
			b.problems = append(b.problems, ev.Entry.Text+" "+ev.Entry.URL)
		}
	}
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

// update lets the page update itself now, and waits until it has done so.
func (b *browser) update() {
	b.t.Helper()
	evaluate[chromedp.Void](b, `{ window.updated = false; refresh().then(() => { window.updated = true; }); }`)
	b.is("the page is updated", `window.updated`)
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

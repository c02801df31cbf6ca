//go:build browser

package browser_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/seambus/seambus/examples/fulfillment/contract"
)

// openBoard opens a page for examples/notifications.
func openBoard(t *testing.T, width, height int64, dark bool) *browser {
	t.Helper()
	b := openPage(t, width, height, 2)
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	b.prefer("prefers-color-scheme", scheme)
	return b
}

// prefer sets the value of a CSS media feature.
func (b *browser) prefer(feature, value string) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: feature, Value: value}},
	})
	if err != nil {
		b.t.Fatal(err)
	}
}

// evaluate returns the value of a JavaScript expression.
func evaluate[T any](b *browser, expression string) T {
	b.t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		b.t.Fatal(err)
	}
	return v
}

// in waits until an order's card is in a column.
func (b *browser) in(order int64, status string) {
	b.t.Helper()
	b.is(fmt.Sprintf("order %d is %s", order, status),
		fmt.Sprintf(`document.querySelector('.column[data-status=%s] .card[data-order="%d"]')`, status, order))
}

func (b *browser) count(status string, want int) {
	b.t.Helper()
	b.is(fmt.Sprintf("%d are %s", want, status), fmt.Sprintf(`document.querySelector('.column[data-status=%s] .count').textContent === "%d"`, status, want))
}

// still waits until all animations have ended, so that a click hits its target.
func (b *browser) still() {
	b.t.Helper()
	b.is("animations have ended", `document.getAnimations().every((a) => a.effect.getComputedTiming().iterations === Infinity)`)
}

// shoot saves a screenshot if NOTIFICATIONS_SCREENSHOTS names a directory.
func (b *browser) shoot(name string) {
	b.t.Helper()
	dir := os.Getenv("NOTIFICATIONS_SCREENSHOTS")
	if dir == "" {
		return
	}
	b.still()
	png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o600); err != nil {
		b.t.Fatal(err)
	}
}

// fill creates orders in all columns and returns one in each of the first three.
func (p *program) fill(n int) (preparing, ready, pickedUp int64) {
	p.t.Helper()
	path := []string{contract.Ready, contract.PickedUp, contract.Delivered}
	for i := range n {
		o := p.place()
		for _, to := range path[:i%4] {
			p.move(o.ID, to)
		}
		switch i % 4 {
		case 0:
			preparing = o.ID
		case 1:
			ready = o.ID
		case 2:
			pickedUp = o.ID
		}
	}
	return preparing, ready, pickedUp
}

func TestBrowserWatchesAnOrderMove(t *testing.T) {
	p := start(t)
	b := openBoard(t, 1280, 800, false)
	b.run(chromedp.Navigate(p.url))
	b.is("the page is live", `document.body.dataset.state === "live"`)
	b.is("the empty page says so", `!document.getElementById("welcome").hidden && document.getElementById("board").hidden`)
	b.shoot("empty")

	o := p.place()
	b.in(o.ID, contract.Preparing)
	for _, to := range []string{contract.Ready, contract.PickedUp, contract.Ready, contract.PickedUp, contract.Delivered} {
		p.move(o.ID, to)
		b.in(o.ID, to)
		b.count(to, 1)
	}
	b.count(contract.Ready, 0)
	b.is("what moved is said", `/Order 1001|orders moved/.test(document.getElementById("live").textContent)`)
	b.is("the age is shown", `document.getElementById("age").textContent === "none"`)

	p.fill(15)
	b.count(contract.Preparing, 4)
	b.shoot("light")
	b.quiet()
}

func TestBrowserResumesWhereItWas(t *testing.T) {
	p := start(t)
	b := openBoard(t, 1280, 800, false)
	b.run(chromedp.Navigate(p.url))
	preparing, ready, pickedUp := p.fill(8)
	b.in(pickedUp, contract.PickedUp)
	b.in(preparing, contract.Preparing)

	// The server disconnects the browser. The browser sends the id of the last event and receives
	// all changes since then.
	p.dropBrowser()
	p.move(preparing, contract.Ready)
	b.in(preparing, contract.Ready)
	b.is("the page is live again", `document.body.dataset.state === "live"`)
	b.count(contract.Ready, 3)
	p.wantResumed(1)
	b.quiet()

	// The server stops. The page shows this, and later loads the changes in between from SQL.
	p.cut()
	b.is("the page says that it is offline", `document.body.dataset.state === "offline" && !document.getElementById("banner").hidden`)
	b.shoot("offline")
	b.resize(390, 300)
	b.is("the notice stays on the screen", `scrollTo(0, 1e6), scrollY > 300 && (r => r.top >= 0 && r.bottom <= innerHeight)(banner.getBoundingClientRect())`)
	b.shoot("offline-scrolled")
	p.move(ready, contract.PickedUp)
	p.move(pickedUp, contract.Delivered)
	p.restore()
	b.in(ready, contract.PickedUp)
	b.in(pickedUp, contract.Delivered)
	b.is("the page is live again", `document.body.dataset.state === "live" && document.getElementById("banner").hidden`)
	b.count(contract.Delivered, 3)
	p.wantResumed(2)
}

func TestBrowserForgetsTheTimelineOfAnEarlierDatabase(t *testing.T) {
	p := start(t)
	b := openBoard(t, 1280, 800, false)
	b.run(chromedp.Navigate(p.url))
	o := p.place()
	p.move(o.ID, contract.Ready)
	b.in(o.ID, contract.Ready)
	b.run(chromedp.SendKeys(`#number`, fmt.Sprint(o.ID, kb.Enter)))
	b.is("the timeline opens", `document.getElementById("sheet").open && document.getElementById("sheet-sub").textContent.startsWith("Ready")`)

	p.launch()
	p.dropBrowser()
	b.is("the timeline closes", `!document.getElementById("sheet").open`)
	b.in(p.place().ID, contract.Preparing)
	b.still()
	b.run(chromedp.Click(`.card`))
	b.is("the timeline is that of the new order", `document.getElementById("sheet").open && document.getElementById("sheet-sub").textContent.startsWith("Preparing")`)
	b.shoot("new-database")
}

func TestBrowserByKeyboard(t *testing.T) {
	p := start(t)
	b := openBoard(t, 1280, 800, true)
	p.fill(16)
	b.run(chromedp.Navigate(p.url))
	for _, status := range contract.Statuses() {
		b.count(status, 4)
	}
	focus := func(what, expression string) {
		t.Helper()
		b.is(what, "((a) => "+expression+")(document.activeElement)")
	}

	b.run(chromedp.KeyEvent("/"))
	focus("/ goes to the search", `a.id === "number"`)
	evaluate[chromedp.Void](b, `document.activeElement.value = ""`) // chromedp also types a character whose default action the page has prevented
	b.run(chromedp.KeyEvent("7" + kb.Enter))
	b.is("an unknown order is said", `document.getElementById("search-note").textContent.includes("No order 7")`)
	b.run(chromedp.KeyEvent(kb.Backspace + "1004" + kb.Enter))
	b.is("the timeline opens", `document.getElementById("sheet").open && document.getElementById("sheet-title").textContent === "Order 1004"`)
	b.is("with every event and its trace", `document.querySelectorAll("#timeline li[data-status] .trace b").length === 4 &&
		[...document.querySelectorAll("#timeline .trace b")].every((x) => /^[0-9a-f]{32}$/.test(x.textContent))`)
	b.shoot("timeline-dark")
	b.run(chromedp.KeyEvent(kb.Escape))
	focus("Esc closes it and goes back", `!document.getElementById("sheet").open && a.id === "number"`)

	evaluate[chromedp.Void](b, `document.querySelector(".column[data-status=preparing] .card").focus()`)
	b.run(chromedp.KeyEvent(kb.Home), chromedp.KeyEvent(kb.ArrowDown))
	focus("down", `a.dataset.order === document.querySelectorAll(".column[data-status=preparing] .card")[1].dataset.order`)
	b.run(chromedp.KeyEvent(kb.ArrowRight))
	focus("right", `a.closest(".column").dataset.status === "ready"`)
	b.is("one card is in the order of tabs", `document.querySelectorAll('.card[tabindex="0"]').length === 1`)
	moved := evaluate[string](b, `document.activeElement.dataset.order`)
	id := evaluate[int64](b, `Number(document.activeElement.dataset.order)`)
	p.move(id, contract.PickedUp)
	b.in(id, contract.PickedUp)
	focus("the focus goes with the card", `a.dataset.order === "`+moved+`"`)
	b.run(chromedp.KeyEvent(kb.Enter))
	b.is("Enter opens it", `document.getElementById("sheet").open && document.getElementById("sheet-title").textContent === "Order `+moved+`"`)
	b.run(chromedp.KeyEvent(kb.Escape))
	focus("and the focus is on the card again", `a.dataset.order === "`+moved+`"`)

	// The close event of the sheet comes late. If the user has already moved the focus, it must not
	// move again.
	b.run(chromedp.KeyEvent(kb.Enter))
	b.is("Enter opens it again", `document.getElementById("sheet").open`)
	evaluate[chromedp.Void](b, `{
		const sheet = document.getElementById("sheet");
		sheet.addEventListener("close", () => { window.sheetClosed = true; }, { once: true });
		sheet.close();
		document.getElementById("number").focus();
	}`)
	b.is("the sheet has said that it is closed", `window.sheetClosed`)
	focus("the focus is where it was put", `a.id === "number"`)
	b.shoot("dark")
	b.quiet()
}

func TestBrowserOnAPhone(t *testing.T) {
	for name, dark := range map[string]bool{"phone": false, "phone-dark": true} {
		t.Run(name, func(t *testing.T) {
			p := start(t)
			b := openBoard(t, 390, 844, dark)
			p.fill(10)
			b.run(chromedp.Navigate(p.url))
			b.is("all changes have arrived", `["preparing", "ready", "picked_up", "delivered"].map(
				(s) => document.querySelector(".column[data-status=" + s + "] .count").textContent).join() === "3,3,2,2"`)
			b.still()
			b.is("nothing is wider than the screen", `document.documentElement.scrollWidth <= 390`)
			b.is("targets are large enough for a thumb", `[...document.querySelectorAll(".card, #number")].every((x) => x.getBoundingClientRect().height >= 44)`)
			want := "rgb(246, 244, 240)"
			if dark {
				want = "rgb(20, 23, 29)"
			}
			b.is("the colours are those of the scheme", `getComputedStyle(document.body).backgroundColor === "`+want+`"`)
			b.shoot(name)
			b.run(chromedp.Click(`.column[data-status=picked_up] .card`))
			b.is("the timeline opens", `document.getElementById("sheet").open`)
			b.shoot(name + "-timeline")
			b.quiet()
		})
	}
}

// If the user prefers reduced motion, the page shows no animations.
func TestBrowserWithoutMotion(t *testing.T) {
	p := start(t)
	b := openBoard(t, 1280, 800, false)
	b.prefer("prefers-reduced-motion", "reduce")
	b.run(chromedp.Navigate(p.url))
	o := p.place()
	b.in(o.ID, contract.Preparing)
	p.move(o.ID, contract.Ready)
	b.in(o.ID, contract.Ready)
	b.is("nothing is animated", `document.getAnimations().length === 0`)
	b.quiet()
}

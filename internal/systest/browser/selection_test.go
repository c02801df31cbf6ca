//go:build browser

package browser_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/consoletest"
)

const (
	all     = `input[name=all]`
	discard = `button[value=discard]`
)

func tick(id string) chromedp.Action[chromedp.Void] {
	return chromedp.Click(`[aria-label="Event ` + id + `"]`)
}

func (b *browser) ticked(want string) {
	b.t.Helper()
	b.is("the selected events are "+want, fmt.Sprintf(`document.querySelector(".tick") &&
		[...document.querySelectorAll(".tick :checked")].map(box => box.ariaLabel.slice(6)).join(" ") === %q`, want))
}

func TestBrowserKeepsTheSelectedDeadLettersAfterBack(t *testing.T) {
	s, b := withLetters(t, 8)
	// An unload listener keeps the page out of the back/forward cache, so the browser loads it again.
	evaluate[chromedp.Void](b, `addEventListener("unload", () => {})`)
	b.run(tick("e3"), tick("e4"), chromedp.Click(`a[href="event?id=e3"]`))
	b.shows("h1", "Event e3")
	for _, id := range []string{"e0", "e1"} {
		_, err := s.Inbox.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{ID: id}, By: "bob", Why: "fixed"})
		must(t, err)
	}
	evaluate[chromedp.Void](b, `history.back()`)
	b.shows(".position", "1 to 6 of 6")
	b.ticked("e3 e4")
	b.shows(".choice output", "2 selected")
	b.run(chromedp.Click(discard))
	b.carryOut("2 dead letters")
	wantIDs(t, s, inbox.StateDiscarded, "e3 e4")
}

func TestBrowserKeepsTheSelectionAfterEnter(t *testing.T) {
	s, b := withLetters(t, 6)
	b.run(tick("e1"), tick("e2"), tick("e4"), chromedp.KeyEvent(kb.Enter))
	b.is("the actions have the focus", `document.activeElement.value === "redrive"`)
	// Without the script, Enter submits the form, as it does in a field of the filter.
	b.run(chromedp.Click(`.narrowing summary`), chromedp.SendKeys(`.narrow [name=key]`, kb.Enter))
	b.is("the list was loaded again", `location.search.includes("show=1")`)
	b.ticked("e1 e2 e4")
	b.run(chromedp.Click(discard))
	b.carryOut("3 dead letters")
	wantIDs(t, s, inbox.StateDiscarded, "e1 e2 e4")
}

func TestBrowserDiscardsNothingWithoutASelection(t *testing.T) {
	_, b := withLetters(t, 3)
	b.run(chromedp.Click(discard))
	b.shows("#refused", "Nothing is selected")
	b.shows(".position", "1 to 3 of 3")
	b.screenshots("nothing-selected")
}

func TestBrowserAppliesAnEditedFilterWithoutTheOldBounds(t *testing.T) {
	s := consoletest.New(t).Serve()
	for n := range 120 {
		s.Die(fmt.Sprint("e", n), fmt.Sprint(n), "the depot does not answer")
	}
	s.Die("other", "other", "no such customer")
	b := openConsole(t, 1280)
	b.run(chromedp.Navigate(s.URL + "letters?key=17"))
	b.shows(".position", "1 to 1 of 1")
	b.is("the key is removed", `!(document.querySelector(".narrow [name=key]").value = "")`)
	b.run(chromedp.SendKeys(`.narrow [name=error]`, " depot "), chromedp.Click(all))
	evaluate[chromedp.Void](b, `{
		const button = document.querySelector("[formaction='dead.csv']");
		fetch(button.formAction + "?" + new URLSearchParams(new FormData(button.form, button))).then(r => r.text()).then(text => { window.csv = text; });
	}`)
	b.is("the export has a header and 120 rows", `csv.trim().split("\n").length === 121`)
	b.run(chromedp.Click(`button[value=redrive]`))
	b.shows("#refused", "you changed the filter")
	b.shows(".position", "1 to 50 of 120")
	b.is("nothing is chosen", `!document.querySelector(":checked")`)
	b.run(chromedp.Click(all), chromedp.Click(`button[value=redrive]`))
	b.carryOut("120 dead letters")
	wantIDs(t, s, inbox.StateDead, "other")
}

func TestBrowserForgetsACanceledSelection(t *testing.T) {
	s, b := withLetters(t, 3)
	b.run(chromedp.Click(`a[href="event?id=e0"]`))
	b.shows("h1", "Event e0")
	b.run(chromedp.Click(discard))
	b.shows("#count", "1 dead letter")
	b.run(chromedp.Click(`.order .actions a`))
	b.ticked("")
	b.run(tick("e2"), chromedp.Click(discard))
	b.carryOut("1 dead letter")
	wantIDs(t, s, inbox.StateDiscarded, "e2")
}

func TestBrowserDiscardsADeadLetterWithSelectedBlockedEvents(t *testing.T) {
	s, b := withLetters(t, 2)
	for _, id := range []string{"bad1", "good", "bad2"} {
		s.Wait(id, "0")
	}
	b.run(tick("e0"), chromedp.Click(discard))
	b.is("the button names only the dead letter", `document.querySelector(".order button").innerText === "Discard 1 dead letter"`)
	b.run(chromedp.Click(`#blocked summary`), tick("bad1"), tick("bad2"), chromedp.KeyEvent(kb.Enter))
	b.is("the button names the blocked events", `document.querySelector(".order button").innerText.endsWith("blocked events") && document.activeElement === why`)
	b.screenshots("discard-blocked")
	b.carryOut("1 dead letter")
	wantIDs(t, s, inbox.StateDiscarded, "e0 bad1 bad2")
}

func TestBrowserLinksABlockedDeadlineToItsDeadLetter(t *testing.T) {
	s := consoletest.New(t).Serve()
	s.BlockDeadline()
	b := openConsole(t, 1280)
	for _, link := range []string{"waiting", "event?id=deadline", "key?key=order-7", "sagas"} {
		b.run(chromedp.Navigate(s.URL + link))
		b.shows("main", "blocked by dead letter unpaid")
		b.screenshots("deadline-" + link[:3])
	}
	b.run(chromedp.Click(`[data-label="Next deadline"] a`))
	b.shows("main", "no such account")
}

func TestBrowserListsAsManyDeadLettersAsTheLinkOfAnErrorSays(t *testing.T) {
	s := consoletest.New(t).Serve()
	for n := range 12 {
		s.Die(fmt.Sprint("e", n), fmt.Sprint(n), "no such customer "+[]string{"c1", "c10", "c11"}[n%3])
	}
	b := openConsole(t, 1280)
	b.run(chromedp.Navigate(s.URL + "letters"))
	b.is("the link is there", `document.querySelector("#errors li").textContent === "4 no such customer c1"`)
	b.run(chromedp.Click(`#errors a`))
	b.shows(".position", "1 to 4 of 4")
	b.screenshots("exact-error")
	b.run(chromedp.Click(all), chromedp.Click(discard))
	b.carryOut("4 dead letters")
	wantIDs(t, s, inbox.StateDiscarded, "e0 e3 e6 e9")
}

func TestBrowserSubmitsFormsOverPlainHTTP(t *testing.T) {
	s := consoletest.NewCalm(t).Serve()
	s.Handle("a")
	b := openConsole(t, 1280)
	b.run(chromedp.Navigate(strings.Replace(s.URL, "127.0.0.1", otherHost, 1) + "subscription?group=shipping&topic=orders"))
	b.is("the browser does not trust the host", `!isSecureContext`)
	b.run(chromedp.SendKeys(`#why`, "the depot moves"), chromedp.Click(`.order button`))
	b.shows(".paused", "paused")
}

// slowNetwork loses the response to a POST request until the browser has sent another one.
type slowNetwork struct{ armed, applied atomic.Bool }

func (n *slowNetwork) middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/applied"):
			if !n.applied.Load() {
				w.WriteHeader(http.StatusTooEarly)
			}
		case r.Method == http.MethodPost && n.armed.Swap(false):
			next.ServeHTTP(httptest.NewRecorder(), r)
			n.applied.Store(true)
			<-r.Context().Done()
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// doubleClick clicks a button again after the server has processed the first click. The page does
// that itself, because the browser answers no commands while it waits for a response.
func (n *slowNetwork) doubleClick(b *browser, button string) {
	b.t.Helper()
	n.applied.Store(false)
	n.armed.Store(true)
	evaluate[chromedp.Void](b, fmt.Sprintf(`{
		const button = document.querySelector(%q);
		window.clickedHere = true;
		const again = () => fetch("applied").then(r => r.ok ? button.click() : setTimeout(again, 20));
		setTimeout(() => { button.click(); again(); });
	}`, button))
	await.That(b.t, "the first click is processed", n.applied.Load)
	b.is("the second click has loaded a page", `!window.clickedHere`)
}

func TestBrowserTreatsADoubleClickAsOneClick(t *testing.T) {
	network := new(slowNetwork)
	s := consoletest.NewCalm(t).Use(network.middleware).Serve()
	for n := range 60 {
		s.Die(fmt.Sprint("e", n), fmt.Sprint(n), "no warehouse")
	}
	s.Fail("failing", "", "the depot is closed")
	b := openConsole(t, 1280)
	submit := func(button, selector, want string) {
		t.Helper()
		b.run(chromedp.SendKeys(`[name=why]`, "because"))
		network.doubleClick(b, button)
		b.shows(selector, want)
		b.is("the page has no error", `!document.querySelector("main [role=alert]")`)
	}

	b.run(chromedp.Navigate(s.URL+"letters"), chromedp.SendKeys(`[name=first]`, "20"), chromedp.Click(discard))
	b.shows(".order button", "Discard 20")
	submit(".order button", "#state", "Done: 20 of 20")
	if n := s.Dead(); n != 40 {
		t.Errorf("%d dead letters are left, want 40", n)
	}

	b.run(chromedp.Navigate(s.URL + "subscription?group=shipping&topic=orders"))
	submit(".order button", ".order button", "Resume")
	submit(".order button", ".order button", "Pause")

	b.run(chromedp.Navigate(s.URL + "event?id=failing"))
	submit("[value=give-up]", ".kept .notice", "Failed after")

	b.run(chromedp.Navigate(s.URL + "confirm?action=discard&all=1"))
	b.is("the rate is set", `document.getElementById("rate").value = 1`)
	b.confirm("41 dead letters")
	network.doubleClick(b, "[action=stop] button")
	b.shows("#state", "Stopped")
}

func TestBrowserKeepsTheActionsWithinReach(t *testing.T) {
	_, b := withLetters(t, 110)
	presses := 0
	for ; presses < 30 && !evaluate[bool](b, `document.activeElement.matches(".next")`); presses++ {
		b.run(chromedp.KeyEvent(kb.Tab))
	}
	if presses == 30 {
		t.Error("30 presses of Tab do not reach the next page")
	}
	b.run(chromedp.KeyEvent(kb.Enter))
	b.shows(".position", "51 to 100 of 110")
	b.run(tick("e51"))
	for _, width := range []int64{1280, 390} {
		b.resize(width, 800)
		b.is("the buttons are on the screen at the end of the list", `scrollTo(0, 1e6), scrollY > 1000 &&
			[...document.querySelectorAll(".toolbar button")].every(e => (r => r.top >= 0 && r.bottom < 200 && r.right <= innerWidth)(e.getBoundingClientRect()))`)
		b.screenshot(fmt.Sprint("list-end-", width))
	}
	b.is("the targets are large", `[...document.querySelectorAll(".tick label, .toolbar :is(button, label)")].every(e => e.offsetHeight >= 44 && e.offsetWidth >= 44)`)
	b.quiet()
}

func TestBrowserKeepsAnInvalidFilter(t *testing.T) {
	s, b := withLetters(t, 3)
	b.run(chromedp.Click(`.narrowing summary`), chromedp.SendKeys(`.narrow [name=key]`, " 2 "), chromedp.SendKeys(`.narrow [name=since]`, "yesterday\r"))
	b.shows("#refused", "neither a time nor a duration")
	b.screenshots("invalid-filter")
	b.is("the time is corrected", `(field => field.value === "yesterday" && (field.value = "2d"))(document.querySelector("[name=since]"))`)
	b.run(chromedp.Click(`.narrow button`))
	b.shows(".position", "1 to 1 of 1")

	b.run(tick("e2"))
	_, err := s.Inbox.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{ID: "e2"}, By: "bob", Why: "fixed"})
	must(t, err)
	b.run(chromedp.Click(discard))
	b.shows("main", "no longer dead letters")
	b.run(chromedp.Click(`#back`))
	b.shows("main", "No dead letters match")
}

//go:build browser

package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/consoletest"
)

// withLetters returns a site with the letters e0, e1 and so on, which have one cause, and opens the page of that cause.
func withLetters(t *testing.T, n int) (*consoletest.Site, *browser) {
	t.Helper()
	s := consoletest.New(t).Serve()
	for i := range n {
		s.Die(fmt.Sprint("e", i), fmt.Sprint(i), "the depot does not answer")
	}
	b := openConsole(t, 1280)
	b.run(chromedp.Navigate(s.URL+"dead"), chromedp.Click(`.causes a`))
	b.shows(".position", "1 to")
	return s, b
}

// shows waits until an element has all these texts.
func (b *browser) shows(selector string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.is(selector+" has "+text, fmt.Sprintf(`document.querySelector(%q).textContent.includes(%q)`, selector, text))
	}
}

// carryOut confirms an order, and waits for its end.
func (b *browser) carryOut(count string) {
	b.t.Helper()
	b.shows("#count", count)
	b.is("the rate is set", `document.getElementById("rate").value = 10000`)
	b.confirm(count)
	b.is("the order is done", `document.getElementById("state").textContent.includes("Done")`)
	b.quiet()
}

func wantIDs(t *testing.T, s *consoletest.Site, state, want string) {
	t.Helper()
	if got := s.IDs(state); got != want {
		t.Errorf("%s are %q, want %q", state, got, want)
	}
}

func TestBrowserRedrivesOnlyTheLettersThatASearchHasFound(t *testing.T) {
	// In the second case both errors have one cause, as in the letters that an earlier release has stored.
	for name, text := range map[string]string{"two causes": "payment provider answered ", "one cause": "payment provider said "} {
		t.Run(name, func(t *testing.T) {
			s := consoletest.New(t).Serve()
			var others []string
			for n := range 150 {
				id, code := fmt.Sprint("e", n), "503"
				if n%5 == 0 {
					code, others = "402", append(others, id)
				}
				s.Die(id, fmt.Sprint(n), text+code)
			}
			b := openConsole(t, 1280)
			b.run(chromedp.Navigate(s.URL), chromedp.SendKeys(`#q`, strings.TrimPrefix(text, "payment provider ")+"503"), chromedp.Click(`.search button`))
			b.shows(".found", "503")
			b.run(chromedp.Click(`.found a[href^=cause]`))
			b.shows(".position", "1 to 50 of 120 dead letters")
			b.run(chromedp.Click(all), chromedp.Click(`button[value=redrive]`))
			b.carryOut("120 dead letters")
			wantIDs(t, s, inbox.StateDead, strings.Join(others, " "))
		})
	}
}

func TestBrowserShowsACauseForEachHostAndStatus(t *testing.T) {
	s := consoletest.New(t).Serve()
	s.Die("a", "1", "POST https://tax.example.com/v1/rates: status 503")
	s.Die("b", "2", "POST https://pay.example.com/charge: status 400")
	b := openConsole(t, 1280)
	b.run(chromedp.Navigate(s.URL + "dead"))
	b.is("there are two causes", `document.querySelectorAll(".causes li").length === 2`)
	b.shows(".causes", "POST https://tax.example.com/…: status 503", "POST https://pay.example.com/…: status 400")
	b.quiet()
}

func TestBrowserRedrivesTheFirstLettersIfANumberIsTyped(t *testing.T) {
	s, b := withLetters(t, 8)
	b.run(chromedp.SendKeys(`input[name=first]`, "5"), chromedp.Click(`button[value=redrive]`))
	b.carryOut("5 dead letters")
	wantIDs(t, s, inbox.StateDead, "e5 e6 e7")
}

func TestBrowserKeepsTicksAcrossPages(t *testing.T) {
	s, b := withLetters(t, 55)
	b.run(tick("e1"), tick("e2"), tick("e3"), chromedp.Click(`.next`))
	b.shows(".position", "51 to 55 of 55")
	b.shows("#elsewhere", "3 dead letters selected")
	b.run(tick("e52"), chromedp.Click(`.previous`))
	b.shows("#elsewhere", "1 dead letter selected")
	b.run(tick("e2"), chromedp.Click(`.next`)) // removes the tick
	b.shows("#elsewhere", "2 dead letters selected")
	b.run(chromedp.Click(`button[value=discard]`))
	b.carryOut("3 dead letters")
	wantIDs(t, s, inbox.StateDiscarded, "e1 e3 e52")
}

func TestBrowserNamesTheLetterThatItDiscards(t *testing.T) {
	s, b := withLetters(t, 3)
	s.Wait("next", "1")
	b.run(chromedp.Click(`[aria-label="Event e1"]`), chromedp.Click(`button[value=discard]`))
	b.shows("#events", "e1", "order.shipped")
	b.shows("#groups", "shipping on orders")
	b.shows("#errors", "the depot does not answer")
	b.shows("#effects", "1 event behind them will be unblocked")
	b.carryOut("1 dead letter")
	wantIDs(t, s, inbox.StateDiscarded, "e1")
}

func TestBrowserNarrowsAList(t *testing.T) {
	s, b := withLetters(t, 3)
	b.run(chromedp.Click(`.narrowing summary`), chromedp.SendKeys(`.narrow [name=key]`, "2"), chromedp.SendKeys(`.narrow [name=since]`, "1h\r"))
	b.shows(".position", "1 to 1 of 1")
	b.run(chromedp.Click(all), chromedp.Click(`button[value=discard]`))
	b.carryOut("1 dead letter")
	wantIDs(t, s, inbox.StateDead, "e0 e1")
}

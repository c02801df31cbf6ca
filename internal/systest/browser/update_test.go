//go:build browser

package browser_test

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/consoletest"
)

func TestBrowserStopsARedriveWithTheKeyboardWhileThePageIsUpdated(t *testing.T) {
	broker, member := consoletest.Broker(t)
	must(t, member.Close())
	s := consoletest.NewWithBroker(t, broker).AwaitBroker().Serve()
	for n := range 150 {
		s.Die(fmt.Sprint("a", n), fmt.Sprint(n), "no warehouse")
	}
	b := openConsole(t, 1280)
	b.run(chromedp.Navigate(s.URL+"dead"), chromedp.Click(`.causes a`))
	b.is("the letters are there", `document.querySelector("button[value=redrive]")`)
	b.run(chromedp.Click(all), chromedp.Click(`button[value=redrive]`))
	b.is("the confirmation is there", `document.querySelector("[name=rate]").value = "1"`)
	b.confirm("150 dead letters")

	// Each key comes after an update by the page's own timer.
	next := func(key string) {
		t.Helper()
		before := evaluate[string](b, `document.getElementById("state").textContent`)
		b.is("the page shows progress", fmt.Sprintf(`document.getElementById("state").textContent !== %q`, before))
		b.run(chromedp.KeyEvent(key))
	}
	b.is("the page says that no process runs", `document.body.innerText.includes("No process of group shipping is running")`)
	b.screenshots("job-running")
	b.run(chromedp.KeyEvent(kb.Tab + kb.Enter)) // skips to the content
	next(kb.Tab)
	b.is("Stop has the focus", `document.activeElement.textContent === "Stop"`)
	next(kb.Enter)
	b.is("the redrive has stopped", `document.getElementById("state").textContent.startsWith("Stopped")`)

	_, err := s.DB.Exec(`DELETE FROM seambus_parked WHERE state <> 'dead'`) // as the group does after it has handled the events
	must(t, err)
	b.is("the page shows the end", `document.getElementById("outcome").textContent.includes(" 0 still waiting") && !document.querySelector("main .notice")`)
	b.quiet()
}

func TestBrowserUpdatesAPageAroundWhatTheUserDoes(t *testing.T) {
	s := consoletest.NewCalm(t).Serve()
	s.Handle("a")
	b := openConsole(t, 1280)
	b.run(chromedp.Navigate(s.URL+"subscription?group=shipping&topic=orders"), chromedp.SendKeys(`#why`, "the depot"))
	s.Die("b", "1", "no warehouse")
	b.update()
	b.run(chromedp.KeyEvent(" moves"))
	b.is("the page has the letter and the reason", `document.querySelector(".causes") && document.activeElement.value === "the depot moves"`)

	// A reason for a pause must not resume the group.
	order := inbox.Pause{Group: "shipping", Topic: "orders", By: "bob", Why: "first"}
	_, err := s.Inbox.Pause(t.Context(), order)
	must(t, err)
	b.update()
	b.is("the form is a new one", `document.querySelector(".order button").textContent === "Resume" && why.value === "" && document.activeElement !== why`)

	// The rows change places, because the worst group comes first.
	b.run(chromedp.Navigate(s.URL))
	order.Group = "billing"
	_, err = s.Inbox.Pause(t.Context(), order)
	must(t, err)
	evaluate[chromedp.Void](b, `document.querySelector(".action a").focus()`)
	for n, first := range []string{"shipping", "billing"} {
		if n == 1 {
			_, err = s.DB.Exec(`DELETE FROM seambus_parked; DELETE FROM seambus_held; DELETE FROM seambus_pauses WHERE grp = 'shipping'`)
			must(t, err)
		}
		b.update()
		b.is(first+" is first", fmt.Sprintf(`document.querySelector(".cards .group").textContent === %q`, first))
		b.is("the focus stays with its group", `document.activeElement.matches(".action a[href*=shipping]")`)
	}
	b.quiet()

	s.User.Reads = false
	b.update()
	b.is("the page says that it is out of date", `document.getElementById("outdated").checkVisibility()`)
	b.screenshots("outdated")
	s.User.Reads = true
	b.update()
	b.is("the page is current again", `!document.getElementById("outdated").checkVisibility()`)
}

//go:build browser

package browser_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/internal/testkit/consoletest"
)

func TestBrowserRunsAScheduleNow(t *testing.T) {
	for name, width := range screens {
		t.Run(name, func(t *testing.T) {
			s := consoletest.New(t).Serve()
			serve := s.AddSchedule()
			b := openConsole(t, width)
			look := func(state string) {
				b.is("nothing is wider than the screen", `document.documentElement.scrollWidth <= innerWidth`)
				if dir := os.Getenv("SEAMBUS_TEST_SCREENSHOTS"); dir != "" {
					picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
					must(t, err)
					must(t, os.WriteFile(filepath.Join(dir, "schedule-"+state+"-"+name+".png"), picture, 0o600))
				}
			}
			b.run(chromedp.Navigate(s.URL + "scheduled"))
			b.run(chromedp.Click(`main a[href^="schedule?"]`))
			b.is("the latest events are there", `document.querySelectorAll(".answers strong").length === 2`)
			look("before")
			b.run(chromedp.SendKeys(`#why`, "the prices were wrong"), chromedp.Click(`.order button`))
			b.is("the request waits", `document.querySelector(".event .notice").textContent.startsWith("Waiting for a process")`)
			look("waiting")
			id := serve()
			s.Handle(id)
			b.is("the event is handled", `document.querySelector(".event a").textContent === "`+id+`"`)
			look("after")
			b.quiet()
		})
	}
}

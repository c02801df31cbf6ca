//go:build browser

package browser_test

import (
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/consoletest"
)

func TestBrowserNamesTheServiceWhoseDatabaseIsDown(t *testing.T) {
	depot, billing := consoletest.New(t), consoletest.New(t)
	depot.Die("a", "41", "no warehouse")
	depot.Die("b", "42", "no warehouse")
	_, err := depot.Inbox.Discard(t.Context(), inbox.Order{All: true, By: "ada", Why: "test orders"})
	must(t, err)
	pages, err := console.Handler(t.Context(), []console.Service{{Name: "billing", Inbox: billing.Inbox}, {Name: "depot", Inbox: depot.Inbox}}, console.WithOwnLogin())
	must(t, err)
	server := httptest.NewServer(pages)
	t.Cleanup(server.Close)
	must(t, billing.DB.Close())

	b := openConsole(t, 1280)
	b.run(chromedp.Navigate(server.URL + "/audit?by=ada"))
	b.shows("#outages", "billing inbox cannot be read")
	b.shows("table", "2 events")
	b.screenshots("outage")
	b.quiet()
}

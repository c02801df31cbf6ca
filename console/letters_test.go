package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// withReason returns the filled form of a confirmation.
func withReason(page string) url.Values {
	v := form(page)
	v.Set("why", "warehouse is back")
	v.Set("rate", "10000")
	return v
}

// click returns the page behind the link whose text begins with text.
func (s *site) click(page, text string) string {
	s.t.Helper()
	found := regexp.MustCompile(`href="([^"]+)">` + regexp.QuoteMeta(text)).FindStringSubmatch(page)
	if found == nil {
		s.t.Fatalf("no link %q:\n%s", text, page)
	}
	return s.get(http.StatusOK, html.UnescapeString(found[1]))
}

func (s *site) wantIDs(state, want string) {
	s.t.Helper()
	if got := s.IDs(state); got != want {
		s.t.Errorf("%s are %q, want %q", state, got, want)
	}
}

func TestListExportAndOrdersTakeTheNarrowedLetters(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newSiteOn(t, d.Migrated(t, dialect.SetInbox, dialect.SetOutbox))
		s.Die("a", "1", `no item "<50%>"`)
		s.Die("b", "2", `no item "<50 x>"`)
		s.Die("c", "3", `no item "<50%>"`)
		s.Die("d", "4", "no warehouse")
		cause := s.firstCause()
		s.has(cause, "<strong>2</strong>", "<strong>1</strong>", "1 to 3 of 3 dead letters")
		list := s.click(cause, "no item &#34;&lt;50%&gt;")
		s.has(list, "1 to 2 of 2 dead letters")
		if csv := s.get(http.StatusOK, "dead.csv?"+form(list).Encode()); strings.Count(csv, "\n") != 3 || strings.Count(csv, "<50%>") != 2 {
			t.Errorf("want a and c:\n%s", csv)
		}
		s.has(s.order(list, url.Values{"action": {"redrive"}}), "Done: 2 of 2")
		s.has(s.order(s.get(http.StatusOK, "letters?group=shipping&type=order.shipped&key=4&since=1h"), url.Values{"action": {"discard"}}), "Done: 1 of 1")
		s.wantIDs(inbox.StateDead, "b")
		s.has(s.click(s.get(http.StatusOK, "dead"), "Discarded dead letters"), "1 to 1 of 1 discarded dead letter", `href="event?id=d"`)
		for _, query := range []string{"until=1h", "group=billing", "type=order.paid", "error=_"} {
			s.has(s.get(http.StatusOK, "letters?"+query), "No dead letters match")
		}
	})
}

func TestWrongSelectionIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	for query, want := range map[string]string{
		"since=yesterday": "since: &#34;yesterday&#34; is neither", "first=0": "want a number from 1", "error=%00": "zero byte", "state=gone": "want dead",
		"n=": "not the number", "state=held": "for dead letters or stale events",
	} {
		s.has(s.get(http.StatusBadRequest, "confirm?action=discard&"+query), want)
	}
	s.has(s.do(http.StatusBadRequest, http.MethodPost, "act", url.Values{"action": {"discard"}, "why": {"test"}, "rate": {"1"}}), "confirmation form is invalid")
	s.get(http.StatusNotFound, "confirm?action=discard&n=99")
	s.wantIDs(inbox.StateDead, "a")
}

func TestOrderTakesWhatItsConfirmationShowed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	s.Wait("held", "1")
	s.Die("b", "2", "no warehouse")
	s.Die("c", "3", "no warehouse")
	page := s.get(http.StatusOK, "confirm?action=discard&all=1")
	s.has(page, `id="count">3 dead letters<`, "shipping</a> on orders", `href="event?id=c"`, "1 event behind them will be unblocked")

	_, err := s.Inbox.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{ID: "c"}, By: "bob", Why: "test"})
	must(t, err)
	page = s.do(http.StatusConflict, http.MethodPost, "act", withReason(page))
	s.has(page, "Nothing was done", `id="count">2 dead letters<`)
	s.wantIDs(inbox.StateDiscarded, "")

	s.Die("held", "1", "no warehouse")
	s.Die("new", "4", "no warehouse")
	s.has(s.finish(withReason(page)), "Done: 2 of 2")
	s.wantIDs(inbox.StateDiscarded, "a b")
}

func TestEventsBehindALetterHaveAList(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	s.Wait("a1", "1")
	s.Wait("a2", "1")
	s.Die("b", "2", "no warehouse")
	s.Wait("b1", "2")
	for _, page := range []string{s.firstCause(), s.get(http.StatusOK, "event?id=a"), s.get(http.StatusOK, "key?key=1")} {
		list := s.click(page, "2 events wait behind it")
		s.has(list, "1 to 2 of 2 waiting events", `href="event?id=a2"`)
		s.lacks(list, `name="action"`)
	}
	waiting := s.click(s.get(http.StatusOK, shippingPage), "Show waiting events")
	s.lacks(waiting, "No event is waiting")
	s.has(s.click(waiting, "Show them"), "1 to 3 of 3 blocked events")
}

func TestListHasANextPageOnlyIfALetterIsThere(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n := range 50 {
		s.Die(fmt.Sprint("a", n), "", "no warehouse")
	}
	s.has(s.firstCause(), "1 to 50 of 50 dead letters")
	s.lacks(s.firstCause(), "Next page", "Previous page")
	s.has(s.get(http.StatusOK, "letters?from=50"), "1 to 50 of 50 dead letters")
	s.Die("last", "", "no warehouse")
	s.has(s.firstCause(), `value="50" aria-label="Next page"`)
	s.has(s.get(http.StatusOK, "letters?show=1&upto=50"), "1 to 50 of 51 dead letters")
	s.has(s.get(http.StatusOK, "letters?from=50"), "51 to 51 of 51 dead letters", `value="0" aria-label="Previous page"`, `href="event?id=last"`)
}

func TestStaleEventsAreRedrivenByTheirVersionsOrDiscarded(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, v := range []uint64{9, 3, 2, 1} {
		s.Deliver(event.Envelope{ID: fmt.Sprint("v", v), PartitionKey: "1", Version: v, HasVersion: true})
	}
	s.has(s.order(s.get(http.StatusOK, "event?id=v2"), url.Values{"action": {"discard"}}), "Done: 1 of 1 stale event discarded")
	s.has(s.get(http.StatusOK, "confirm?action=redrive&state=stale&all=1"), "Redrive 2 stale events", "may overwrite newer data")
	s.has(s.get(http.StatusBadRequest, "confirm?action=redrive&state=stale&first=1"), "lowest versions")
	s.has(s.order(s.get(http.StatusOK, "stale"), url.Values{"action": {"redrive"}}), "Done: 2 of 2 stale events")
	s.wantIDs(inbox.StateApplying, "v1 v3")
}

package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestAllMeansTheListThatWasShown(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	s.Wait("blocked", "1")
	s.Die("b", "2", "no warehouse")
	list := form(s.get(http.StatusOK, "letters"))
	list.Set("action", "discard")
	s.has(s.get(http.StatusBadRequest, "confirm?"+list.Encode()), "Nothing is selected", "1 to 2 of 2")

	s.Die("blocked", "1", "no warehouse") // its sequence number is lower than that of b
	list.Set("all", "1")
	s.has(s.get(http.StatusOK, "confirm?"+list.Encode()), `id="count">2 dead letters<`)
	list.Set("error", "ware")
	s.has(s.get(http.StatusOK, "confirm?"+list.Encode()), "you changed the filter", "1 to 3 of 3")
}

func TestFiltersOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newSiteOn(t, d.Migrated(t, dialect.SetInbox, dialect.SetOutbox))
		for n, customer := range []string{"c1", "c10", "C1", "c1 x", "c1"} {
			s.Die(fmt.Sprint("e", n), fmt.Sprint(n), "no such customer "+customer)
		}
		s.Die("padded", " 1", "no warehouse")
		s.Wait("blocked", " 1")
		s.has(s.click(s.get(http.StatusOK, "letters"), "no such customer c1<"), "1 to 2 of 2", "id=e0", "id=e4")
		s.has(s.get(http.StatusOK, "letters?key=+1+&group=shipping+&since=2d"), "1 to 1 of 1", "id=e1")
		s.has(s.click(s.get(http.StatusOK, "event?id=padded"), "1 event waits"), "1 to 1 of 1", "id=blocked")

		d.Exec(t, s.DB, fmt.Sprint(`UPDATE seambus_parked SET parked_at = `, time.Now().Add(-72*time.Hour).UnixMicro()))
		_, err := s.Inbox.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{ID: "e0"}, By: "ada", Why: "test"})
		must(t, err)
		for _, query := range []string{"since=1h", "since=1h&group=shipping"} {
			page := s.get(http.StatusOK, "letters?state=discarded&"+query)
			s.has(page, "1 to 1 of 1", `data-label="Discarded"><time`)
			s.lacks(page, "3 days ago")
		}
		s.has(s.get(http.StatusOK, "letters?state=discarded&until=1d"), "No discarded dead letters match")
	})
}

func TestTallyShowsTheLargestCauseIfErrorsContainIDs(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n := range 15 {
		s.Die(fmt.Sprint("a", n), "", fmt.Sprintf("POST https://pay.example.com/orders/%d: status 503", n))
	}
	s.Die("b", "", "no warehouse")
	s.Die("c", "", "no warehouse")
	page := s.get(http.StatusOK, "letters")
	s.has(page, "<strong>15</strong>", "<strong>2</strong>")
	s.has(s.click(page, "POST https://pay"), "1 to 15 of 15")
}

func TestRefusedFormKeepsItsInput(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	s.has(s.get(http.StatusBadRequest, "letters?since=yesterday&key=41"), "is neither", `value="yesterday"`, `value="41"`)
	s.has(s.get(http.StatusBadRequest, "audit?until=soon&by=ada"), "is neither", `value="soon"`, `value="ada"`)
	note := url.Values{"id": {s.causeOf("a")}, "note": {"I am on it"}, "link": {"ftp://tickets"}}
	s.has(s.do(http.StatusBadRequest, http.MethodPost, "note", note), "must begin with", `value="I am on it"`)
	confirmed := withReason(s.get(http.StatusOK, "confirm?action=discard&all=1"))
	confirmed.Set("rate", "0")
	s.has(s.do(http.StatusBadRequest, http.MethodPost, "act", confirmed), "The rate must be", `value="warehouse is back"`)

	s.has(s.do(http.StatusNotFound, http.MethodGet, "event?id=b", nil, "Referer", s.URL+"letters?key=1"), `id="back" href="letters?key=1"`)
	s.lacks(s.do(http.StatusNotFound, http.MethodGet, "event?id=b", nil, "Referer", "https://elsewhere.example/letters"), `id="back"`)
}

func TestRedriveFollowsTheOthersIfOneDeadLetterIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, id := range []string{"overtaken", "a", "b"} {
		s.Die(id, id, "no warehouse")
	}
	s.exec(`UPDATE seambus_parked SET holds = 0, parked_at = 1 WHERE event_id = 'overtaken'`)
	confirmed := withReason(s.get(http.StatusOK, "confirm?action=redrive&all=1"))
	s.has(s.finish(confirmed), "Done: 2 of 3", "Not changed")
	s.Die("a", "a", "still no warehouse")
	s.has(s.get(http.StatusOK, s.follow(confirmed)), "0 handled, 1 failed again, 1 still waiting", "still no warehouse")
}

func TestAuditHasOneRowPerBulkAction(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	add := func(n int, by, why string) {
		s.exec(fmt.Sprintf(`INSERT INTO seambus_audit (at, who, why, action, grp, topic, partition_key, source, event_id)
SELECT %d, '%s', '%s', 'discard', 'shipping', 'orders', n, 'shop', '%[2]s' || n FROM `, time.Now().UnixMicro(), by, why) + dialecttest.Numbers(n))
	}
	add(1, "eve", "the oldest")
	add(5000, "ada", "test data")
	add(3, "bob", "duplicates")
	add(100, "ada", "test data")
	page := s.get(http.StatusOK, "audit")
	s.has(page, ">4,997 events<", "Only 5,000 entries were read")
	s.has(s.click(page, "Read the whole log"), ">5,100 events<", "the oldest")
	if entries := s.click(page, "3 events"); strings.Count(entries, `href="event?id=`) != 3 {
		t.Errorf("want the three entries of bob:\n%s", entries)
	}
	for _, query := range []string{"by=+Bob", "why=dupl&action=discard&since=1d", "id=bob2"} {
		page := s.get(http.StatusOK, "audit?"+query)
		s.has(page, "duplicates")
		s.lacks(page, "test data")
	}
	if n := strings.Count(s.allPages("audit?each=1&after=5000"), `href="event?id=`); n != 104 {
		t.Errorf("the pages have %d entries, want 104", n)
	}
}

package console_test

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/seambus/seambus/inbox"
)

func TestDiscardIncludesOnlyTheBlockedEventsThatWereShownAndSelected(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, key := range []string{"a", "b", "c"} {
		s.Die(key, key, "bad import")
		s.Wait(key+"1", key)
		s.Wait(key+"2", key)
	}
	const confirm = "confirm?action=discard&all=1&key="
	confirmed := withReason(s.get(http.StatusOK, confirm+"a"))
	confirmed.Set("all-blocked", "1")
	s.Wait("a3", "a")
	s.has(s.finish(confirmed), "1 of 1 dead letter discarded, together with 2 events")

	page := s.get(http.StatusOK, confirm+"b")
	confirmed = withReason(page)
	second := regexp.MustCompile(`name="([^"]+)" value="(\d+)" aria-label="Event b2"`).FindStringSubmatch(page)
	confirmed.Set(second[1], second[2])
	s.has(s.finish(confirmed), "together with 1 event")

	s.lacks(s.finish(withReason(s.get(http.StatusOK, confirm+"c"))), "together with")
	s.wantIDs(inbox.StateDiscarded, "a a1 a2 b b2 c")
}

func TestBlockedDeadlineLinksToItsDeadLetter(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.BlockDeadline()
	for _, link := range []string{"sagas", "key?key=order-7", "waiting", "event?id=deadline"} {
		page := s.get(http.StatusOK, link)
		s.has(page, `blocked by dead letter <a href="event?id=unpaid">`)
		s.lacks(page, "due at", "Next attempt", ">in ")
	}
	s.exec(`UPDATE seambus_sagas SET due_at = 1`)
	s.has(s.get(http.StatusOK, "sagas"), "blocked by dead letter")
}

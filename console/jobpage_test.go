package console_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/consoletest"
)

func TestPageOfARedriveFollowsAWaitingLetterAndNamesAStoppedGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker, member := consoletest.Broker(t)
		s := visit(t, consoletest.NewWithBroker(t, broker).AwaitBroker())
		s.Die("a", "1", "no warehouse")
		choice := form(s.get(http.StatusOK, "event?id=a"))
		choice.Set("action", "redrive")
		confirmed := form(s.get(http.StatusOK, "confirm?"+choice.Encode()))
		confirmed.Set("why", "it is back")
		confirmed.Set("rate", "10000")
		link := s.follow(confirmed)

		const stopped = "No process of group"
		await.Virtual(2 * time.Minute)
		page := s.get(http.StatusOK, link)
		if s.has(page, "1 still waiting", `data-refresh="5"`); strings.Contains(page, stopped) {
			t.Error("a group with a member is called stopped")
		}
		if err := member.Close(); err != nil {
			t.Fatal(err)
		}
		await.Virtual(15 * time.Second)
		s.has(s.get(http.StatusOK, link), "1 still waiting", stopped)
		if _, err := s.DB.Exec(`DELETE FROM seambus_parked`); err != nil { // as the group does after it has handled the event
			t.Fatal(err)
		}
		s.has(s.get(http.StatusOK, link), "1 handled, 0 failed again, 0 still waiting", `data-refresh="0"`)
	})
}

package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/outbox"
)

func TestScheduleShowsItsEventsAndRunsOnce(t *testing.T) {
	t.Parallel()
	s := visit(t, consoletest.New(t))
	start := s.AddSchedule()
	list := s.get(http.StatusOK, "scheduled")
	if s.has(list, strings.ReplaceAll(consoletest.ScheduleLink, "&", "&amp;")); strings.Contains(list, "No event is scheduled") {
		t.Error("the page says below a schedule that no event is scheduled")
	}
	page := s.get(http.StatusOK, consoletest.ScheduleLink)
	s.has(page, "Run now", `<li class="good"><span>group `, "<strong>dead letter</strong>")
	s.has(s.get(http.StatusNotFound, consoletest.ScheduleLink+"s"), "did you mean")

	order := form(page)
	s.has(s.do(http.StatusBadRequest, http.MethodPost, "run", order), "Enter a reason")
	order.Set("why", "<b>prices")
	s.has(s.do(http.StatusOK, http.MethodPost, "run", order), "by ada: &lt;b&gt;prices", "Waiting for a process")
	order.Del("submission") // as if another console had served the first request
	s.has(s.do(http.StatusOK, http.MethodPost, "run", order), "already requested")
	id := start()
	s.has(s.get(http.StatusOK, "audit"), "&lt;b&gt;prices", "nightly-report")
	s.has(s.get(http.StatusOK, "event?id="+id), "was run by ada")

	_, err := s.DB.Exec(`UPDATE seambus_outbox_recurring SET done_at = done_at - 7200000000 WHERE rule = 'recorded'`)
	must(t, err)
	order.Set("why", "from a page that is two hours old")
	s.has(s.do(http.StatusOK, http.MethodPost, "run", order), "already requested")

	_, err = s.DB.Exec(`UPDATE seambus_outbox_recurring SET rule = ? WHERE name = 'nightly-report'`, outbox.ScheduleOff)
	must(t, err)
	s.has(s.do(http.StatusConflict, http.MethodPost, "run", order), "is off")
	if page := s.get(http.StatusOK, consoletest.ScheduleLink); strings.Contains(page, "Run now") {
		t.Error("a schedule that is off has the button")
	}
}

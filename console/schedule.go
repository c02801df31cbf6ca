package console

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/ops/schedules"
)

// schedulePage shows a schedule's latest events, and a form to run it now.
type schedulePage struct {
	*schedules.Schedule
	schedules.History

	Waits    bool // a request has no event yet
	Repeated bool // the user's order got the event of an earlier one
}

// chosenSchedule returns the schedule that the request names.
func (q *request) chosenSchedule() (*schedules.Schedule, error) {
	service, err := q.service()
	if err != nil {
		return nil, err
	}
	all, err := schedules.All(q.Context(), q.reachable(*service))
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(s schedules.Schedule) bool {
		return s.Box.Name() != q.FormValue("of") || s.Source != q.FormValue("source")
	})
	found, err := schedules.Named(all, q.FormValue("name"))
	if err != nil {
		return nil, q.notFound("The outbox has %v", err)
	}
	return &found[0], nil
}

func (c *console) schedule(q *request) (err error) {
	p := schedulePage{Repeated: q.Form.Has("repeated")}
	if p.Schedule, err = q.chosenSchedule(); err != nil {
		return err
	}
	if p.History, err = p.Latest(q.Context(), q.services()); err != nil {
		return err
	}
	p.Waits = slices.ContainsFunc(p.Occurrences, func(o schedules.Occurrence) bool { return o.Waits })
	refresh := 15
	if p.Waits {
		refresh = 3
	}
	return q.renderAgain(http.StatusOK, "schedule", "Schedule "+p.Name, p, refresh)
}

// runSchedule asks the schedule's processes for one more event.
func (c *console) runSchedule(q *request) error {
	s, err := q.chosenSchedule()
	if err != nil {
		return err
	}
	o := schedules.Order{By: q.user.Name, Why: strings.TrimSpace(q.PostFormValue("why")), Seen: new(q.PostFormValue("seen"))}
	if o.Why == "" {
		return wrong("Enter a reason. It is recorded in the audit log.")
	}
	_, repeated, err := s.Run(q.Context(), o)
	if errors.Is(err, schedules.ErrOff) {
		return refusal{http.StatusConflict, "The schedule is off, so no process would record its event. Turn it on in the service's configuration."}
	}
	if err != nil {
		return err
	}
	to := url.Values{"s": {s.Service}, "of": {s.Box.Name()}, "source": {s.Source}, "name": {s.Name}}
	if repeated {
		to.Set("repeated", "1")
	}
	return q.redirect("schedule?" + to.Encode())
}

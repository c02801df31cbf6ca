package console

import (
	"net/http"

	"github.com/seambus/seambus/outbox"
)

// scheduledList is the scheduled events of one outbox.
type scheduledList struct {
	Service, Outbox string
	Events          []outbox.Row
	Next            int64
	Schedules       []outbox.Schedule
}

func (c *console) scheduled(q *request) error {
	after, err := q.whole("after")
	if err != nil {
		return err
	}
	services, err := q.listed()
	if err != nil {
		return err
	}
	var lists []scheduledList
	for _, s := range services {
		for _, box := range s.Outboxes {
			list := scheduledList{Service: s.Name, Outbox: box.Name()}
			if q.Form.Has("of") && box.Name() != q.FormValue("of") {
				continue
			}
			if list.Events, err = box.Rows(q.Context(), outbox.Filter{State: outbox.StateScheduled, After: after, Limit: lettersPerPage}); err != nil {
				return err
			}
			if list.Schedules, err = box.Schedules(q.Context()); err != nil {
				return err
			}
			if len(list.Events) == lettersPerPage {
				list.Next = list.Events[lettersPerPage-1].Sequence
			}
			lists = append(lists, list)
		}
	}
	return q.render(http.StatusOK, "scheduled", "Scheduled events", lists)
}

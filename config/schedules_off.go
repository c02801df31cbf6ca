package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/events/recurrence"
	"github.com/seambus/seambus/internal/safetext/spelling"
	"github.com/seambus/seambus/internal/store/outboxstore"
)

// misspeltSchedules warns if off: true names a schedule that has never run, while one with a similar name
// is on. A retired schedule keeps its row, so it gets no warning.
func (x *examination) misspeltSchedules(rows []outboxstore.Recurring, box store) {
	var off []string
	for name, s := range x.config.Schedules {
		if s.of(box.path[1]) && (s.Off || s.Cron == recurrence.Off) {
			off = append(off, name)
		}
	}
	var on []string
	for _, r := range rows {
		if r.Rule != recurrence.Off && !slices.Contains(off, r.Name) {
			on = append(on, r.Name)
		}
	}
	for _, name := range off {
		if len(on) == 0 || slices.ContainsFunc(rows, func(r outboxstore.Recurring) bool { return r.Name == name }) {
			continue
		}
		const text = "turns nothing off, because no schedule with this name has run"
		if similar := spelling.Nearest(name, on); similar != "" {
			x.warn(text, fmt.Sprintf("did you mean %q, which is still on?", similar), "schedules", name)
		} else { // it may have been off from its first start
			x.fine("has never run; these schedules are on: "+strings.Join(on, ", "), "schedules", name)
		}
	}
}

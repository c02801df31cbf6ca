package config

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/events/recurrence"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/safetext/spelling"
	"github.com/seambus/seambus/internal/store/outboxstore"
)

// schedules shows the next times of each rule in the file.
func (x *examination) schedules(now time.Time) {
	for name, s := range x.config.Schedules {
		zone, _ := s.zone() // checkSchedules has reported the error
		rule, err := recurrence.Parse(s.Cron, cmp.Or(zone, time.UTC))
		switch {
		case s.Off || err == nil && rule.String() == recurrence.Off:
			x.fine("is off", "schedules", name)
		case s.Cron == "":
			x.fine("uses the program's rule; the program logs the next run times at startup", "schedules", name)
		case zone == nil:
			x.fine("is due "+rule.Preview(now)+", if the program's zone is UTC", "schedules", name)
		default:
			x.fine("is due "+rule.Preview(now), "schedules", name)
		}
	}
}

// runningSchedule is a schedule that a program has started on an outbox.
type runningSchedule struct {
	outbox, source, name string
	digest               []byte // of the latest event; nil if unknown
}

// readSchedules reviews the schedules of an outbox, and notes them for compareSchedules. Only its database
// knows them, because the program declares them.
func (x *examination) readSchedules(ctx context.Context, db *sql.DB, box store) error {
	s, err := outboxstore.Open(ctx, db, box.prefix, outboxstore.Patience)
	if err != nil {
		return err
	}
	rows, err := s.Schedules.All(ctx)
	x.misspeltSchedules(rows, box)
	for _, r := range rows {
		x.reviewRule(&r, box.path[1])
		if r.Ahead(r.Now) {
			until := time.Unix(r.Done, 0).UTC().Format(time.RFC3339)
			x.warn(fmt.Sprintf("schedule %q of %q records nothing until %s, because the database's clock has gone back", r.Name, r.Source, until),
				recurrence.AheadRemedy(box.prefix, r.Source, r.Name), box.path...)
		}
		if r.Rule != recurrence.Off && len(x.config.Outboxes) > 1 {
			digest, unread := s.Schedules.LastDigest(ctx, &r)
			err = cmp.Or(err, unread)
			x.mu.Lock()
			x.running = append(x.running, runningSchedule{box.path[1], r.Source, r.Name, digest})
			x.mu.Unlock()
		}
	}
	return err
}

// reviewRule warns if the stored rule of a schedule is refused at the next start, unless the file replaces that rule.
func (x *examination) reviewRule(r *outboxstore.Recurring, box string) {
	s := x.config.Schedules[r.Name]
	replaced := s.of(box) && (s.Off || s.Cron != "")
	if warning := recurrence.Review(r.Rule); warning != "" && !replaced {
		x.warn(fmt.Sprintf("schedule %q of %q: %s", r.Name, r.Source, warning), "", "outboxes", box)
	}
}

// compareSchedules warns of a schedule on two outboxes, unless its events are known to get different ids.
func (x *examination) compareSchedules() {
	slices.SortStableFunc(x.running, func(a, b runningSchedule) int { return strings.Compare(a.outbox, b.outbox) })
	for i, b := range x.running {
		for _, a := range x.running[:i] {
			known := a.digest != nil && b.digest != nil
			if a.source != b.source || a.name != b.name || known && !bytes.Equal(a.digest, b.digest) {
				continue
			}
			condition := "if its events have the same topic, type and key,"
			if known {
				condition = "its events have the same topic, type and key, so"
			}
			x.warn(fmt.Sprintf("schedule %q also runs on outbox %q: %s groups handle only one event of each due time", b.name, a.outbox, condition),
				outboxlink.TwinRemedy, "outboxes", b.outbox)
		}
	}
}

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

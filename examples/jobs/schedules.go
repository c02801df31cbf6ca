package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/netresearch/go-cron"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

var (
	Ticks   = event.NewTopic("ticks", Tick{})
	Reports = event.NewTopic("reports", ReportDue{})
)

// Tick continues a schedule. Due is in Unix seconds.
type Tick struct {
	Schedule string
	Due      int64
}

func (Tick) EventType() string      { return "schedule.tick" }
func (e Tick) PartitionKey() string { return e.Schedule }

// ReportDue is the work of a schedule. It is an event of its own, so that a failing report does not
// end the chain of ticks.
type ReportDue Tick

func (ReportDue) EventType() string      { return "report.due" }
func (e ReportDue) PartitionKey() string { return e.Schedule }

// EventID prevents a second report if a process with a slow clock plans a time that has just run.
func (e ReportDue) EventID() string {
	return event.DeriveID(e.Schedule, "report.due", time.Unix(e.Due, 0).UTC().Format(time.RFC3339))
}

// SchedulesTable has a row for each schedule. To remove a schedule, delete its row.
const SchedulesTable = `CREATE TABLE schedules (id TEXT PRIMARY KEY, rule TEXT NOT NULL, due BIGINT)`

// Schedules keeps the schedules of users. Register OnTick as the handler of Ticks.
type Schedules struct{ Outbox *outbox.Outbox }

// Set adds or changes a schedule. Its next run is the rule's first time after now.
func (s Schedules) Set(ctx context.Context, tx *sql.Tx, id, rule string, now time.Time) error {
	due, err := nextTime(rule, now)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `INSERT INTO schedules VALUES ($1, $2, $3)
		ON CONFLICT (id) DO UPDATE SET rule = $2, due = $3`, id, rule, due.Unix())
	if err != nil {
		return err
	}
	return s.Outbox.RecordAt(ctx, tx, Ticks, due, Tick{id, due.Unix()})
}

func (s Schedules) OnTick(ctx context.Context, e Tick) error {
	tx := inbox.Tx(ctx)
	var rule string
	err := tx.QueryRowContext(ctx, `UPDATE schedules SET due = NULL WHERE id = $1 AND due = $2 RETURNING rule`,
		e.Schedule, e.Due).Scan(&rule)
	if errors.Is(err, sql.ErrNoRows) {
		return nil // the schedule was changed or deleted
	} else if err != nil {
		return err
	}
	now := time.Unix(max(time.Now().Unix(), e.Due), 0) // this clock may be behind the database's
	if err := s.Set(ctx, tx, e.Schedule, rule, now); err != nil {
		return err
	}
	return s.Outbox.Record(ctx, tx, Reports, ReportDue(e))
}

// rules have five fields. As in cron, a rule with a day of the month and a weekday is due on both.
var rules = cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor | cron.Extended | cron.DowOrDom)

// nextTime reads a rule such as "CRON_TZ=Europe/Berlin 0 9 * * MON". The default zone is UTC.
func nextTime(rule string, after time.Time) (time.Time, error) {
	schedule, err := rules.Parse(rule)
	if err != nil {
		return time.Time{}, fmt.Errorf("rule %q: %w", rule, err)
	}
	due := schedule.Next(after.UTC())
	for !due.IsZero() && isRepeated(schedule, due) {
		due = schedule.Next(due)
	}
	if due.IsZero() {
		return due, fmt.Errorf("rule %q is never due", rule)
	}
	return due, nil
}

// isRepeated reports whether the clock shows due for the second time, at the end of summer time. A
// rule with fixed hours is due only the first time.
func isRepeated(schedule cron.Schedule, due time.Time) bool {
	const allHours = 1<<24 - 1
	spec, ok := schedule.(*cron.SpecSchedule)
	if !ok || spec.Hour&allHours == allHours || spec.Location.String() == "Local" { // without a zone it is UTC
		return false
	}
	due = due.In(spec.Location)
	return due.Add(-time.Hour).Format(time.DateTime) == due.Format(time.DateTime)
}

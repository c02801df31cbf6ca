package main

import (
	"context"
	"database/sql"
	"errors"
	"time"
	_ "time/tzdata" // a schedule may name any time zone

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

// Schedule has a rule such as "0 9 * * MON", and a zone such as "Europe/Berlin". The empty zone is UTC.
type Schedule struct{ ID, Rule, Zone string }

// ErrSchedule is returned for a wrong rule or zone.
var ErrSchedule = errors.New("invalid schedule")

// Schedules keeps the schedules of users. Register OnTick as the handler of Ticks. To remove a
// schedule, delete its row. The command `seambus schedule` does not know these schedules.
type Schedules struct{ Outbox *outbox.Outbox }

// Set adds or changes a schedule. A new rule or zone replaces the pending run. Saving the same rule
// and zone again changes nothing.
func (s Schedules) Set(ctx context.Context, tx *sql.Tx, c Schedule, now time.Time) error {
	zone, err := time.LoadLocation(c.Zone)
	if err != nil {
		return errors.Join(ErrSchedule, err)
	}
	due, err := outbox.NextDue(c.Rule, zone, now)
	if err != nil {
		return errors.Join(ErrSchedule, err)
	}
	res, err := tx.ExecContext(ctx, `INSERT INTO schedules AS s VALUES ($1, $2, $3, $4)
		ON CONFLICT (id) DO UPDATE SET rule = $2, zone = $3, due = $4
		WHERE s.due IS NULL OR s.rule <> $2 OR s.zone <> $3`, c.ID, c.Rule, c.Zone, due.Unix())
	if err != nil {
		return err
	}
	if n, err := res.RowsAffected(); err != nil || n == 0 {
		return err
	}
	return s.Outbox.RecordAt(ctx, tx, Ticks, due, Tick{c.ID, due.Unix()})
}

func (s Schedules) OnTick(ctx context.Context, e Tick) error {
	tx, c := inbox.Tx(ctx), Schedule{ID: e.Schedule}
	err := tx.QueryRowContext(ctx, `UPDATE schedules SET due = NULL WHERE id = $1 AND due = $2 RETURNING rule, zone`,
		c.ID, e.Due).Scan(&c.Rule, &c.Zone)
	if errors.Is(err, sql.ErrNoRows) {
		return nil // the schedule was changed or deleted
	} else if err != nil {
		return err
	}
	now := time.Unix(max(time.Now().Unix(), e.Due), 0) // this clock may be behind the database's
	if err := s.Set(ctx, tx, c, now); err != nil {
		return err
	}
	return s.Outbox.Record(ctx, tx, Reports, ReportDue(e))
}

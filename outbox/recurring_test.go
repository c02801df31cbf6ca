package outbox_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata" // for machines without zones

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// dueNote has the name of its schedule as key, and its due time in seconds.
func dueNote(name string) func(time.Time) event.Event {
	return func(due time.Time) event.Event { return note{Key: name, N: int(due.Unix())} }
}

// recurringNotes returns the due times and the ids of a schedule's events.
func recurringNotes(t *testing.T, db *sql.DB, name string) (times []time.Time, ids []string) {
	t.Helper()
	op, err := outbox.NewOperator(db)
	noError(t, err)
	rows, err := op.Rows(context.Background(), outbox.Filter{Key: name, Limit: 1000, Payload: true})
	noError(t, err)
	for i := range rows {
		var n note
		noError(t, json.Unmarshal(rows[i].Payload, &n))
		times = append(times, time.Unix(int64(n.N), 0).UTC())
		ids = append(ids, rows[i].ID)
	}
	return times, ids
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// days runs in virtual time, which begins at midnight on 1 January 2000.
type days struct {
	*testing.T

	db  *sql.DB
	log await.Buffer
}

func inDays(t *testing.T, fn func(d *days)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &days{T: t, db: openDB(t)}
		d.db.SetMaxOpenConns(1)
		fn(d)
	})
}

func (d *days) box(opts ...outbox.Option) *outbox.Outbox {
	broker := memory.New()
	d.Cleanup(func() { _ = broker.Close() })
	return newBox(d, d.db, broker, append(opts, outbox.WithLogger(slog.New(slog.NewTextHandler(&d.log, nil))))...)
}

func (d *days) run(box *outbox.Outbox) (stop func()) {
	ctx, stop := context.WithCancel(d.Context())
	go func() {
		if err := box.RunSchedules(ctx); err != nil {
			d.Error(err)
		}
	}()
	synctest.Wait()
	return stop
}

// deploy starts a process with the schedule "report". Without a rule it has no schedule.
func (d *days) deploy(rule string, opts ...outbox.Option) (stop func()) {
	box := d.box(opts...)
	if rule != "" {
		box.Every("report", rule, time.UTC, notes, dueNote("report"))
	}
	return d.run(box)
}

const dayAndTime = "2 15:04"

func (d *days) sleepTo(text string) {
	at, err := time.Parse("2006-1 "+dayAndTime, "2000-1 "+text)
	noError(d.T, err)
	await.Virtual(time.Until(at))
	synctest.Wait()
}

func (d *days) want(events, status string) {
	d.Helper()
	times, _ := recurringNotes(d.T, d.db, "report")
	var got []string
	for _, at := range times {
		got = append(got, at.Format(dayAndTime))
	}
	op, err := outbox.NewOperator(d.db)
	noError(d.T, err)
	all, err := op.Schedules(d.Context())
	noError(d.T, err)
	s := all[0]
	shown := s.Rule
	if !s.Next.IsZero() {
		shown += fmt.Sprintf(", next %s, late %v", s.Next.Format(dayAndTime), s.Late)
	}
	if strings.Join(got, ", ") != events || shown != status || len(times) > 0 && !s.Last.Equal(times[len(times)-1]) {
		d.Fatalf("the events are %q, and the status is %q with the last time %v\nwant %q and %q", got, shown, s.Last, events, status)
	}
}

func TestDailyScheduleRecordsOneEventOnEachDayOfAYear(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	inDays(t, func(d *days) {
		// In 2000 each of these times was skipped once, and the first and the last were shown twice.
		rules := map[string][2]int{"Europe/Berlin": {2, 30}, "America/Sao_Paulo": {0, 0}, "Australia/Sydney": {2, 15}}
		box := d.box()
		for name, at := range rules {
			zone, err := time.LoadLocation(name)
			noError(d.T, err)
			box.Every(strings.ToLower(name[:2]), fmt.Sprint(at[1], " ", at[0], " * * *"), zone, notes, dueNote(name))
		}
		began := time.Now()
		d.run(box)
		// A year is slow with the race detector. The first three months have a change in each zone.
		days := testlevel.Size(366, 91, 366)
		await.Virtual(time.Duration(days)*24*time.Hour - time.Second)

		for name, at := range rules {
			zone, _ := time.LoadLocation(name)
			var want []time.Time // the first moment of each day at which the clock shows the time, or a later one
			lastDay := ""
			for now := began.Add(-24 * time.Hour).UTC(); now.Before(time.Now()); now = now.Add(15 * time.Minute) {
				if clock := now.In(zone); clock.Format(time.DateOnly) > lastDay && clock.Hour()*60+clock.Minute() >= at[0]*60+at[1] {
					if lastDay = clock.Format(time.DateOnly); now.After(began) {
						want = append(want, now)
					}
				}
			}
			if got, _ := recurringNotes(d.T, d.db, name); len(got) != days || !slices.EqualFunc(got, want, time.Time.Equal) {
				d.Errorf("%s has %d events, want %d, or at other times", name, len(got), len(want))
			}
		}
	})
}

// The two events are equal, so only the name of the schedule tells them apart.
func TestTwoSchedulesThatAreDueTogetherGiveTwoEvents(t *testing.T) {
	inDays(t, func(d *days) {
		box := d.box()
		box.Every("report", "0 2 * * *", time.UTC, notes, dueNote("night"))
		box.Every("cleanup", "0 2 * * *", time.UTC, notes, dueNote("night"))
		d.run(box)
		d.sleepTo("1 03:00")
		if _, ids := recurringNotes(d.T, d.db, "night"); len(ids) != 2 || ids[0] == ids[1] {
			d.Errorf("the events have the ids %q, want two different ones:\n%s", ids, &d.log)
		}
	})
}

func TestScheduleOnTwoOutboxesGivesAnEventForEachTopicAndKey(t *testing.T) {
	inDays(t, func(d *days) {
		var regions []*days
		for i, topic := range []*event.Topic{notes, notes, causes, notes} {
			region := &days{T: d.T, db: openDB(d.T)}
			region.db.SetMaxOpenConns(1)
			box := region.box(outbox.WithSource("shop"))
			box.Every("report", "0 2 * * *", time.UTC, topic, func(time.Time) event.Event {
				return note{Key: []string{"eu", "us", "eu", "eu"}[i], N: i}
			})
			region.run(box)
			regions = append(regions, region)
		}
		d.sleepTo("1 03:00")
		var ids []string
		for _, region := range regions {
			_, own := recurringNotes(d.T, region.db, "")
			ids = append(ids, own...)
		}
		if len(ids) != 4 || ids[1] == ids[0] || ids[2] == ids[0] || ids[3] != ids[0] {
			d.Errorf("the events have the ids %q, want another id for another key or topic, and the same for other content", ids)
		}
	})
}

func TestAfterDowntimeOnlyTheLatestTimeGetsAnEvent(t *testing.T) {
	inDays(t, func(d *days) {
		d.sleepTo("1 03:00")
		stop := d.deploy("30 2 * * *")
		d.want("", "30 2 * * * UTC, next 2 02:30, late 0s")
		d.sleepTo("2 03:00")
		stop()
		d.sleepTo("5 03:00")
		d.want("2 02:30", "30 2 * * * UTC, next 3 02:30, late 48h30m0s")
		d.deploy("30 2 * * *")
		d.want("2 02:30, 5 02:30", "30 2 * * * UTC, next 6 02:30, late 0s")
		if !strings.Contains(d.log.String(), "skipped=2") {
			d.Errorf("the log does not count the skipped times:\n%s", &d.log)
		}
	})
}

func TestRolloutWithTwoRulesGivesOneEventForACommonTime(t *testing.T) {
	inDays(t, func(d *days) {
		stopOld := d.deploy("0 2,6 * * *")
		d.sleepTo("1 05:00")
		d.deploy("0 4,6,8 * * *")
		d.sleepTo("1 09:00")
		stopOld()
		d.sleepTo("2 05:00")
		d.want("1 02:00, 1 06:00, 1 08:00, 2 04:00", "0 4,6,8 * * * UTC, next 2 06:00, late 0s")
	})
}

func TestDeploymentAcrossACommonTimeRecordsIt(t *testing.T) {
	inDays(t, func(d *days) {
		d.deploy("0 5,6 * * *")()
		d.sleepTo("1 06:01")
		d.deploy("0 4,6 * * *")
		d.want("1 06:00", "0 4,6 * * * UTC, next 2 04:00, late 0s")
		if !strings.Contains(d.log.String(), "previous cron rule is skipped") {
			d.Errorf("the log does not name the time that only the former rule had:\n%s", &d.log)
		}
	})
}

func TestAbortedRolloutOfOffLosesNoLaterTime(t *testing.T) {
	inDays(t, func(d *days) {
		stop := d.deploy("0 6 * * *")
		d.deploy("", outbox.WithSchedule("report", outbox.ScheduleOff, nil))()
		d.sleepTo("1 07:00")
		stop()
		d.sleepTo("2 07:00")
		d.want("1 06:00", "0 6 * * * UTC, next 2 06:00, late 1h0m0s")
		d.deploy("0 6 * * *", outbox.WithSchedule("reprot", outbox.ScheduleOff, nil))
		d.want("1 06:00, 2 06:00", "0 6 * * * UTC, next 3 06:00, late 0s")
		if !strings.Contains(d.log.String(), `matches no schedule of this program" outbox=seambus schedule=reprot`) {
			d.Errorf("the log does not name the mistyped schedule:\n%s", &d.log)
		}
	})
}

func TestRuleOfAProcessThatHasGoneIsNotOverdue(t *testing.T) {
	inDays(t, func(d *days) {
		d.deploy("0 8 * * *")
		d.deploy("0 6 * * *")() // an old process starts last, and ends
		d.sleepTo("1 06:01")
		d.want("", "0 8 * * * UTC, next 1 08:00, late 0s")
	})
}

func TestSettingsChangeARuleOrTurnItOff(t *testing.T) {
	inDays(t, func(d *days) {
		off := outbox.WithSchedule("report", outbox.ScheduleOff, nil)
		d.deploy("", off)() // there is no table yet
		stop := d.deploy("0 6 * * *", outbox.WithSchedule("report", "0 5 * * *", time.FixedZone("east", 3600)))
		d.sleepTo("1 12:00")
		d.want("1 04:00", "0 5 * * * east, next 2 04:00, late 0s")
		stop()
		for _, rule := range []string{"0 6 * * *", ""} { // the program may still have the schedule
			stop = d.deploy(rule, off)
			await.Virtual(24 * time.Hour)
			d.want("1 04:00", "off")
			stop()
		}
		d.deploy("0 6 * * *")
		d.want("1 04:00", "0 6 * * * UTC, next 4 06:00, late 0s")
	})
}

func TestRunThatARestoreRepeatsHasTheSameID(t *testing.T) {
	inDays(t, func(d *days) {
		exec := func(statements string) {
			_, err := d.db.Exec(statements)
			noError(d.T, err)
		}
		stop := d.deploy("0 6 * * *")
		exec(`CREATE TABLE backup AS SELECT * FROM seambus_outbox_recurring`)
		d.sleepTo("2 07:00")
		stop()
		_, before := recurringNotes(d.T, d.db, "report")
		exec(`DELETE FROM seambus_outbox; REPLACE INTO seambus_outbox_recurring SELECT * FROM backup`)
		d.deploy("0 6 * * *")
		if _, after := recurringNotes(d.T, d.db, "report"); len(before) != 2 || before[0] == before[1] || !slices.Equal(after, before[1:]) {
			d.Errorf("the ids were %q, and after the restore they are %q", before, after)
		}
	})
}

func TestWrongSchedulesEndTheStartWithAllReasons(t *testing.T) {
	inDays(t, func(d *days) {
		box := d.box()
		box.Every("never", "0 0 30 2 *", nil, notes, dueNote(""))
		box.Every("never", "@daily", time.UTC, notes, dueNote(""))
		box.Every("Capital", "@daily", time.UTC, nil, nil)
		box.Every("own-id", "@daily", time.UTC, notes, func(time.Time) event.Event { return note{ID: "1"} })
		box.Every("nothing", "@daily", time.UTC, notes, func(time.Time) event.Event { return nil })
		err := fmt.Sprint(box.Run(d.Context()))
		for _, want := range []string{"never due", "zone is nil", "declared twice", `"Capital"`, "function is nil", "has an EventID", "returned nil"} {
			if !strings.Contains(err, want) {
				d.Errorf("the error does not say %q:\n%s", want, err)
			}
		}
	})
}

func TestScheduleThatCannotRecordIsFailingUntilItHasRecorded(t *testing.T) {
	inDays(t, func(d *days) {
		var broken atomic.Bool
		box := d.box()
		box.Every("report", "0 6 * * *", time.UTC, notes, func(due time.Time) event.Event {
			if broken.Load() {
				panic("broken")
			}
			return dueNote("report")(due)
		})
		d.run(box)
		broken.Store(true)
		d.sleepTo("1 06:10")
		if err := fmt.Sprint(box.Failing()); !strings.Contains(err, "broken") || strings.Count(d.log.String(), "cannot record") != 1 {
			d.Errorf("Failing returns %s, and the log is\n%s", err, &d.log)
		}
		broken.Store(false)
		d.sleepTo("1 06:11")
		d.want("1 06:00", "0 6 * * * UTC, next 2 06:00, late 0s")
		noError(d.T, box.Failing())

		box.Every("late", "@daily", time.UTC, notes, dueNote("late"))
		if box.Failing() == nil {
			d.Error("a schedule that was declared after the start is not reported")
		}
	})
}

func TestScheduleInTheFutureIsFailingUntilItsRemedyIsApplied(t *testing.T) {
	inDays(t, func(d *days) {
		box := d.box()
		box.Every("report", "0 * * * *", time.UTC, notes, dueNote("report"))
		d.run(box)
		_, err := d.db.Exec(`UPDATE seambus_outbox_recurring SET done_at = done_at + 8 * 3600`) // as after a clock that was ahead
		noError(d.T, err)
		d.sleepTo("1 01:05")
		_, remedy, found := strings.Cut(fmt.Sprint(box.Failing()), "restart the schedule: ")
		if !found || strings.Count(d.log.String(), remedy) != 1 {
			d.Fatalf("Failing returns %v, and the log is\n%s", box.Failing(), &d.log)
		}
		_, err = d.db.Exec(remedy)
		noError(d.T, err)
		d.sleepTo("1 01:06")
		noError(d.T, box.Failing())
		d.sleepTo("1 02:01")
		d.want("1 02:00", "0 * * * * UTC, next 1 03:00, late 0s")

		noError(d.T, outboxlink.Of(box).RecordDue(d.Context(), 8*time.Hour)) // the test kit goes ahead on purpose
		d.sleepTo("1 03:05")
		noError(d.T, box.Failing())
	})
}

func TestOnlyAProgramWithSchedulesNeedsTheirTable(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db, broker := d.Migrated(t, dialect.SetOutbox), memory.New()
		defer broker.Close()
		op, err := outbox.NewOperator(db)
		noError(t, err)
		if all, err := op.Schedules(t.Context()); err != nil || len(all) > 0 {
			t.Errorf("without the table the schedules are %v, %v", all, err)
		}
		box := newBox(t, db, broker)
		box.Every("report", "@daily", time.UTC, notes, dueNote("report"))
		if err := fmt.Sprint(box.Run(t.Context())); !strings.Contains(err, "--set recurring") {
			t.Errorf("Run returns %s, want the command that creates the table", err)
		}

		d.Migrated(t, dialect.SetRecurring)
		limited := d.Limited(t, "SELECT ON seambus_migrations", "SELECT, INSERT ON seambus_outbox", "SELECT, INSERT ON seambus_outbox_recurring")
		box = newBox(t, limited.Open(t), broker)
		box.Every("report", "@daily", time.UTC, notes, dueNote("report"))
		if err := fmt.Sprint(box.RunSchedules(t.Context())); !strings.Contains(err, "may not update") {
			t.Errorf("RunSchedules returns %s, want the missing right", err)
		}
	})
}

func TestStartLogsTheNextThreeTimesOfASchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		broker := memory.New()
		defer func() { noError(t, broker.Close()) }()
		box, err := outbox.New(dialecttest.SQLite(t).Open(t), broker, outbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		noError(t, err)
		box.Every("report", "0 2 L * *", time.UTC, notes, dueNote("report"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		noError(t, box.RunSchedules(ctx))
		if want := "Mon 2000-01-31T02:00:00Z, Tue 2000-02-29T02:00:00Z, Fri 2000-03-31T02:00:00Z"; !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &log)
		}
	})
}

package main

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
)

func startSchedules(t *testing.T, k *bustest.Kit, report func(context.Context, ReportDue) error) {
	exec(t, k, SchedulesTable)
	bus.Handle(k.Bus(), Ticks, "schedules", Schedules{k.Outbox()}.OnTick)
	bus.Handle(k.Bus(), Reports, "reports", report)
	k.Start()
}

func setRule(k *bustest.Kit, rule string, now time.Time) {
	inTx(k, func(ctx context.Context, tx *sql.Tx) error {
		return Schedules{k.Outbox()}.Set(ctx, tx, "sales", rule, now)
	})
}

func wantReports(t *testing.T, k *bustest.Kit, want string) {
	t.Helper()
	var times []string
	for _, e := range payloads[ReportDue](t, k.Recorded().Topic("reports")) {
		times = append(times, time.Unix(e.Due, 0).UTC().Format("15:04"))
	}
	if got := strings.Join(times, " "); got != want {
		t.Errorf("reports for %q, want %q", got, want)
	}
}

func TestScheduleFollowsEachChangeWhileItsNextTickIsPending(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		startSchedules(t, k, succeed)
		k.Duplicate(100)
		setRule(k, "0 * * * *", time.Now())
		k.Advance(130 * time.Minute)
		wantReports(t, k, "01:00 02:00")

		setRule(k, "30 * * * *", time.Now())
		k.Advance(2 * time.Hour)
		wantReports(t, k, "01:00 02:00 02:30 03:30")

		exec(t, k, `DELETE FROM schedules`)
		k.Advance(3 * time.Hour)
		wantReports(t, k, "01:00 02:00 02:30 03:30")
		k.DeadLettered().Want(0)
	})
}

func TestScheduleKeepsOneChainIfItsRuleIsChangedBack(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		startSchedules(t, k, succeed)
		for _, rule := range []string{"0 * * * *", "30 * * * *", "0 * * * *"} {
			setRule(k, rule, time.Now())
		}
		k.Advance(190 * time.Minute)
		wantReports(t, k, "01:00 02:00 03:00")
		k.Handled().Topic("ticks").Want(5) // two of them did nothing
	})
}

func TestTickThatIsAlreadyOnTheBrokerDoesNothingAfterAChange(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		startSchedules(t, k, succeed)
		setRule(k, "0 * * * *", time.Now())
		k.DelayDelivery(10 * time.Minute)
		<-time.After(65 * time.Minute)
		k.Published().Topic("ticks").Want(1)
		setRule(k, "30 * * * *", time.Now())
		k.DelayDelivery(0)
		k.Advance(100 * time.Minute)
		wantReports(t, k, "01:30 02:30")
	})
}

func TestProcessWithASlowClockCausesNoSecondReport(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		startSchedules(t, k, succeed)
		setRule(k, "0 * * * *", time.Now())
		k.Advance(61 * time.Minute)
		setRule(k, "0 * * * *", time.Now().Add(-2*time.Minute))
		k.Advance(time.Hour)
		wantReports(t, k, "01:00 02:00")
	})
}

func TestScheduleRunsOnceAfterDowntimeAndSurvivesFailingReports(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		startSchedules(t, k, func(context.Context, ReportDue) error { return bus.Permanent(errors.New("no data")) })
		setRule(k, "0 * * * *", time.Now())
		k.Stop()
		<-time.After(310 * time.Minute)
		k.Start()
		k.Advance(2 * time.Hour)
		wantReports(t, k, "01:00 06:00 07:00")
		k.DeadLettered().Topic("reports").Want(3)
	})
}

func TestScheduleSurvivesEveryCrash(t *testing.T) {
	t.Parallel()
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		startSchedules(t, k, succeed)
		inTx(k, func(ctx context.Context, tx *sql.Tx) error {
			// A repeated request would record a second tick, which EveryCrash would count as an effect.
			if tx.QueryRowContext(ctx, `SELECT 1 FROM schedules`).Scan(new(int)) == nil {
				return nil
			}
			return Schedules{k.Outbox()}.Set(ctx, tx, "sales", "0 * * * *", time.Now())
		})
		k.Advance(150 * time.Minute)
		wantReports(t, k, "01:00 02:00")
	})
}

func TestRulesHaveAZoneAndBadOnesAreRefused(t *testing.T) {
	t.Parallel()
	const berlin = "CRON_TZ=Europe/Berlin 30 2 * * *"
	for _, c := range []struct{ rule, after, want string }{
		{"0 9 * * *", "2026-01-01T00:00:00+05:00", "2026-01-01T09:00:00Z"},
		{berlin, "2026-01-01T00:00:00Z", "2026-01-01T01:30:00Z"},
		{berlin, "2026-03-29T00:00:00Z", "2026-03-29T01:30:00Z"}, // the clock skips 02:30
		{berlin, "2026-10-25T00:00:00Z", "2026-10-25T00:30:00Z"}, // the clock shows it twice
		{berlin, "2026-10-25T00:30:00Z", "2026-10-26T01:30:00Z"},
		{"CRON_TZ=Europe/Berlin 30 * * * *", "2026-10-25T00:30:00Z", "2026-10-25T01:30:00Z"},
		{"0 9 13 * FRI", "2026-01-01T00:00:00Z", "2026-01-02T09:00:00Z"},
		{"0 2 L * *", "2026-02-01T00:00:00Z", "2026-02-28T02:00:00Z"},
		{"0 9 30 2 *", "2026-01-01T00:00:00Z", "error"},
		{"each morning", "2026-01-01T00:00:00Z", "error"},
	} {
		after, err := time.Parse(time.RFC3339, c.after)
		must(t, err)
		got := "error"
		if due, err := nextTime(c.rule, after); err == nil {
			got = due.UTC().Format(time.RFC3339)
		}
		if got != c.want {
			t.Errorf("%q after %s: %s, want %s", c.rule, c.after, got, c.want)
		}
	}
}

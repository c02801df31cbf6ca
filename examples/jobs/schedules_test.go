package main

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
)

func startSchedules(t *testing.T, k *bustest.Kit, report func(context.Context, ReportDue) error) {
	execute(t, k, tables)
	bus.Handle(k.Bus(), Ticks, "schedules", Schedules{k.Outbox()}.OnTick)
	bus.Handle(k.Bus(), Reports, "reports", report)
	k.Start()
}

func setRule(k *bustest.Kit, rule string, now time.Time) {
	inTx(k, func(ctx context.Context, tx *sql.Tx) error {
		return Schedules{k.Outbox()}.Set(ctx, tx, Schedule{ID: "sales", Rule: rule}, now)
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

		execute(t, k, `DELETE FROM schedules`)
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
		setRule(k, "@hourly", time.Now().Add(-2*time.Minute))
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
		setRule(k, "0 * * * *", time.Now())
		k.Advance(150 * time.Minute)
		wantReports(t, k, "01:00 02:00")
	}, bustest.WithConfig("seambus.yaml"))
}

func TestScheduleFollowsAChangeOfItsZoneAndRefusesBadInput(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		web := Service{DB: k.DB(), Outbox: k.Outbox()}.Web(k.Bus())
		startSchedules(t, k, succeed)
		setRule(k, "0 3 * * *", time.Now())
		for query, want := range map[string]int{
			"rule=0+3+*+*+*&zone=Europe/Berlin": 202, "rule=each+morning": 400, "rule=off": 400, "rule=@daily&zone=Mars": 400,
		} {
			res := httptest.NewRecorder()
			web.ServeHTTP(res, httptest.NewRequest(http.MethodPut, "/schedules/sales?"+query, nil))
			if res.Code != want {
				t.Errorf("%s: status %d, want %d", query, res.Code, want)
			}
		}
		k.Advance(4 * time.Hour)
		wantReports(t, k, "02:00")
	})
}

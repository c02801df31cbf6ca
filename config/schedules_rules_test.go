package config_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/transport/memory"
)

func withSchedules(schedules string) (*config.Config, error) {
	file := "version: 1\ntransport: memory\ndatabases: {main: {url: 'sqlite://x.db'}}\noutboxes: {default: {}}\nschedules:\n  " + schedules + "\n"
	return config.Parse("seambus.yaml", []byte(file), config.WithDrivers(memory.Driver))
}

func TestRuleWithoutQuotesIsReadOrRefusedWithItsQuotedForm(t *testing.T) {
	t.Parallel()
	for schedule, want := range map[string]string{
		"a:\n    cron: */5 * * * * # often":       `write cron: "*/5 * * * *"`,
		"a:\n    cron: * * * * *":                 `write cron: "* * * * *"`,
		"a: {cron: @daily, zone: UTC}":            `write cron: "@daily"`,
		"a: {cron: 0 3,15 * * *}":                 `write cron: "0 3,15 * * *"`,
		"a: {cron: 0 3 * * 1,5, zone: UTC}":       `write cron: "0 3 * * 1,5"`,
		"a:\n    cron: 0 3,\n      15 * * *":      `write "0 3,15 * * *"`,
		"a: {cron: 0 3 * * *, zone: UTC}":         "<nil>",
		"a:\n    cron: 0 3,15 * * MON#1 # twice":  "<nil>",
		"a:\n    cron: >\n      0 3\n      * * *": "<nil>",
		"a: {} # {cron: @daily}":                  "<nil>",
	} {
		if _, err := withSchedules(schedule); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q gives %v, want %s", schedule, err, want)
		}
	}
}

func TestRuleWithTwoMeaningsGetsOneWarningFromTheStartAndOneFromTheCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		cfg, err := config.Parse("seambus.yaml", fmt.Appendf(nil, `version: 1
service: shop
transport: memory
databases: {main: {url: "sqlite://%s/main.db"}}
outboxes: {default: {}}
schedules:
  file: {cron: "0 0 9 ? * 1-5"}
  corrected: {cron: "0 0 9 * * MON-FRI"}
  stopped: {cron: "0 0 9 ? * 1-5", off: true}
`, t.TempDir()), config.WithDrivers(memory.Driver), config.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		if err != nil {
			t.Fatal(err)
		}
		s, err := config.Open(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		for _, name := range []string{"file", "corrected", "stopped", "code"} {
			s.Outbox("default").Every(name, "0 0 9 * * */2", time.UTC, configtest.Orders(), func(time.Time) event.Event { return configtest.Placed{} })
		}
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		if err := s.Outbox("default").RunSchedules(ctx); err != nil {
			t.Fatal(err)
		}
		found, err := config.Examine(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		for where, text := range map[string]string{"the log": log.String(), "the check": fmt.Sprint(cfg.Warnings(), found.Warnings)} {
			if strings.Count(text, "SUN-THU in Quartz") != 1 || strings.Count(text, "SUN,MON,WED,FRI in Spring") != 1 {
				t.Errorf("%s must warn once for the file's rule, and once for the program's:\n%s", where, text)
			}
		}
		if strings.Count(log.String(), "level=WARN msg=\"schedule's rule") != 2 {
			t.Errorf("the log does not have two warnings:\n%s", &log)
		}

		const ofAWS = `UPDATE seambus_outbox_recurring SET rule = '0 2 * * ? * UTC' WHERE name = 'code'` // as v0.5.0 has stored it
		if _, err := s.Outbox("default").DB().ExecContext(t.Context(), ofAWS); err != nil {
			t.Fatal(err)
		}
		if found, err = config.Examine(t.Context(), cfg); err != nil || !strings.Contains(fmt.Sprint(found.Warnings), "does not start with this version") {
			t.Errorf("Examine warns of %v, with the error %v", found.Warnings, err)
		}
	})
}

func TestOnlyAProgramThatLacksZonesIsAdvisedToImportThem(t *testing.T) {
	t.Parallel()
	for lacks, want := range map[error]bool{nil: false, errors.New("unknown time zone"): true} {
		remedy := config.ZoneRemedy(func(string) (*time.Location, error) { return time.UTC, lacks })
		if strings.Contains(remedy, "time/tzdata") != want {
			t.Errorf("with the error %v the remedy is %q", lacks, remedy)
		}
	}
}

func TestExamineShowsTheNextThreeTimesOfASchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, err := withSchedules(`report: {cron: "0 4 L * *", zone: Europe/Berlin}`)
		if err != nil {
			t.Fatal(err)
		}
		found, err := config.Examine(t.Context(), cfg, memory.Driver)
		const want = "schedules.report is due Mon 2000-01-31T04:00:00+01:00, Tue 2000-02-29T04:00:00+01:00, Fri 2000-03-31T04:00:00+02:00}"
		if err != nil || !strings.Contains(fmt.Sprint(found.Seen), want) {
			t.Errorf("Examine has seen %v, with the error %v", found.Seen, err)
		}
	})
}

package config_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/config"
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

package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// withSchedules returns a function that runs a command with a file that has these entries under schedules.
// The database knows a schedule that is on, and a retired one.
func withSchedules(t *testing.T) func(entries string, code int, want string, args ...string) string {
	t.Helper()
	d := dialecttest.Postgres(t)
	_, err := d.Migrated(t, dialect.SetOutbox, dialect.SetRecurring).Exec(`INSERT INTO seambus_outbox_recurring VALUES
('shop', 'report', '@daily UTC', 86400, 86400, 32503680000), ('shop', 'report1', 'off', 86400, 0, 0)`)
	if err != nil {
		t.Fatal(err)
	}
	return func(entries string, code int, want string, args ...string) string {
		t.Helper()
		file := writeConfig(t, fmt.Sprintf("version: 1\nservice: shop\ntransport: memory\ndatabases: {main: {url: %q}}\n"+
			"outboxes:\n  default: {relay: false}\nschedules: {%s}\n", d.DSN, entries))
		got, out, errOut := call(t, append(args, "--config", file)...)
		if got != code || !strings.Contains(out+errOut, want) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s%s", args, got, code, want, out, errOut)
		}
		return out + errOut
	}
}

func TestCommandShowsAndRunsASchedule(t *testing.T) {
	t.Parallel()
	run := withSchedules(t)
	order := func(name string) []string { return []string{"schedule", "run", name, "--by", "ann", "--why", "prices"} }
	run("", exitUsage, `did you mean "report"?`, order("reprot")...)
	run("", exitUsage, "choose from: report, report1", "schedule", "show", "cleanup")
	run("", exitUsage, "--by and --why", "schedule", "run", "report")
	run("", exitUsage, `--outbox "default" --source "shop"`, append(order("report"), "--source", "mail")...)
	run("", exitFailed, "is off", order("report1")...)
	first, _, _ := strings.Cut(run("", exitOK, "requested: event ", order("report")...), "\n")
	run("", exitOK, "already "+first, order("report")...)
	run("", exitOK, "Waiting for a process", "schedule", "show", "report")
	run("", exitOK, `"waits": true`, "schedule", "show", "report", "--json")
	run("", exitOK, "prices", "outbox", "audit")
}

func TestCheckTellsOfAMisspeltScheduleThatIsOff(t *testing.T) {
	t.Parallel()
	run := withSchedules(t)
	run("reprot: {off: true}", exitOK, `did you mean "report", which is still on?`, "check")
	run("nightly: {off: true}", exitOK, "has never run; these schedules are on: report", "check")
	if out := run("report1: {off: true}", exitOK, "is off", "check"); strings.Contains(out, "did you mean") {
		t.Errorf("check warns of a retired schedule:\n%s", out)
	}
}

func TestCheckWarnsIfItCannotReadTheSchedules(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetOutbox, dialect.SetRecurring)
	d.Exec(t, db, `ALTER TABLE seambus_outbox_recurring RENAME name TO other`)
	file := writeConfig(t, fmt.Sprintf("version: 1\nservice: shop\ntransport: memory\ndatabases: {main: {url: %q}}\n"+
		"outboxes:\n  default: {relay: false}\n", d.DSN))
	if _, out, errOut := call(t, "check", "--config", file); !strings.Contains(out+errOut, "its schedules were not checked") {
		t.Errorf("check does not warn:\n%s%s", out, errOut)
	}
}

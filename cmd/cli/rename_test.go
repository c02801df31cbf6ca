package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const renameMail = "inbox rename --group mail --to letters --by ada --why test"

func TestAGroupThatTheCommandHasRenamedAppliesNothingAgain(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		r := newRenaming(t, d)
		r.run("shop", "mail")
		file := r.file("shop", "letters")
		command := func(line string) (int, string) {
			code, out, errOut := call(t, append(words(line), "--config", file)...)
			return code, out + errOut
		}
		// On a slow machine the process may have had no time to report its end.
		await.Success(t, "the group is renamed", func() error {
			if code, text := command(renameMail + " --force"); code != exitOK {
				return errors.New(text)
			}
			return nil
		})
		if calls, log := r.run("shop", "letters"); calls != 1 {
			t.Errorf("%d calls, want 1: %s", calls, log)
		}
		for _, step := range []struct {
			line string
			code int
			says string
		}{
			{renameMail, exitNoRow, "group letters has records"},
			{"log remove --topic orders --group mail --discard", exitOK, "removed group mail"},
			{"deadletter audit", exitOK, "test (old name: mail)"},
			{"trace --key 41", exitOK, "letters"},
			{"verify", exitOK, "complete"},
		} {
			if code, text := command(step.line); code != step.code || !strings.Contains(text, step.says) {
				t.Errorf("%s: exit %d, want %d and %q in\n%s", step.line, code, step.code, step.says, text)
			}
		}
	})
}

func TestRenameChangesNothingUnlessItIsSafe(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const (
		lives      = `UPDATE seambus_rates SET shares = '{"p": {"until": "2999-01-01T00:00:00Z", "renewal": {"at": "2999-01-01T00:00:00Z"}}}'`
		unreported = `DELETE FROM seambus_rates`
		onBroker   = `INSERT INTO seambus_log_groups (topic, grp, seen_at) VALUES ('orders', 'mail', {now})`
		member     = `INSERT INTO seambus_log_members VALUES ('orders', 'mail', 'm', {later 3600000000})`
		memory     = "transport: memory"
		twoBrokers = "transport: a\ntransports: {a: memory, b: 'sql://main'}\ntopics: {orders: {transport: b, from: a}}"
		killed     = `UPDATE seambus_rates SET shares = '{"p": {"member": {"host": "web-1"}, "until": "2999-01-01T00:00:00Z"}}'`
	)
	for name, c := range map[string]struct {
		given            []string // statements
		transport, flags string
		code             int
		says             string
	}{
		"a group whose process has ended":   {transport: memory, says: "seambus_inbox  1"},
		"a dry run":                         {flags: "--dry-run", says: "would receive the name letters"},
		"a live process":                    {given: []string{lives}, flags: "--force", code: exitFailed, says: "it is still consuming orders"},
		"a live process in a dry run":       {given: []string{lives}, flags: "--dry-run", code: exitFailed, says: "seambus_inbox"},
		"a member on the broker":            {given: []string{onBroker, member}, flags: "--force", code: exitFailed, says: "it is still consuming orders"},
		"a killed process":                  {given: []string{killed}, code: exitUnknown, says: "web-1 has not reported a shutdown"},
		"a killed process with --force":     {given: []string{killed}, flags: "--force", says: "web-1 has not reported a shutdown"},
		"a broker that cannot be read":      {transport: "transport: 'sql://main?prefix=none'", code: exitUnknown, says: "on the broker are unknown"},
		"a router on a broker in a process": {given: []string{unreported}, transport: memory, code: exitUnknown, says: "Neither the inbox nor a broker"},
		"a router unknown to the broker":    {given: []string{unreported}, code: exitUnknown, says: "Neither the inbox nor a broker"},
		"a router that the broker knows":    {given: []string{unreported, onBroker}, says: "--topic orders --group mail --discard"},
		"a group without topics":            {given: []string{unreported, `UPDATE seambus_inbox SET topic = ''`}, code: exitUnknown, says: "has no topics"},
		"a new name with records": {
			given: []string{`INSERT INTO seambus_rates VALUES ('letters', 1, '{}')`}, flags: "--force", code: exitFailed, says: "letters already has records",
		},
		"a new name of a saga": {
			given: []string{`INSERT INTO seambus_sagas VALUES ('1', 'letters', 'open', '{}', '{}', 0, 0, 0)`}, code: exitFailed, says: "letters already has records",
		},
		"a saga with instances": {
			given: []string{`INSERT INTO seambus_sagas VALUES ('1', 'mail', 'open', '{}', '{}', 0, 0, 0)`}, flags: "--force", code: exitFailed, says: "it is a saga",
		},
		"a saga with deadlines": {given: []string{`UPDATE seambus_inbox SET topic = 'mail-deadlines'`}, code: exitFailed, says: "it is a saga"},
		"a backfill": {
			given: []string{`INSERT INTO seambus_held (grp, topic, partition_key, state, since) VALUES ('mail', 'orders', '', 'replay', 0)`},
			flags: "--force", code: exitFailed, says: "backfill or repair is not finished",
		},
		"a change of broker": {transport: twoBrokers, flags: "--force", code: exitFailed, says: "orders is migrating to another broker"},
		"tables of a later release": {
			given: []string{`UPDATE seambus_migrations SET version = 999 WHERE set_name = 'inbox' AND version = 1`}, code: exitFailed, says: "version 999",
		},
		"a group that began with new events": {
			given: []string{`INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, types) VALUES ('mail', 'orders', 0, 0, 0, 0, '{"beginning": 1000000}')`},
			says:  "The position on orders is not copied",
		},
		"the same name":   {flags: "--to mail", code: exitUsage, says: "the same name"},
		"an invalid name": {flags: "--to Letters", code: exitUsage, says: "lower-case"},
		"no reason":       {flags: "--why ''", code: exitUsage, says: "--by and --why"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := stoppedMail(t)
			for _, text := range c.given {
				r.d.Exec(t, r.db, text)
			}
			text, err := os.ReadFile(configOf(t, r.d, "shop"))
			r.must(err)
			file := writeConfig(t, strings.Replace(string(text), memory, cmp.Or(c.transport, "transport: 'sql://main'"), 1))
			code, out, errOut := call(t, append(words(renameMail+" "+c.flags), "--config", file)...)
			if code != c.code || !strings.Contains(out+errOut, c.says) {
				t.Errorf("exit %d, want %d and %q in\n%s%s", code, c.code, c.says, out, errOut)
			}
			var renamed bool
			r.must(r.db.QueryRow(`SELECT grp = 'letters' FROM seambus_inbox`).Scan(&renamed))
			if want := c.code == exitOK && c.flags != "--dry-run"; renamed != want || strings.Contains(out, "now have") != want {
				t.Errorf("renamed is %t, want %t:\n%s", renamed, want, out)
			}
		})
	}
}

// stoppedMail has one id of the group mail, and the row of its summaries, which the last process has left.
func stoppedMail(t *testing.T) *renaming {
	r := newRenaming(t, dialecttest.SQLite(t))
	r.d.Exec(t, r.db, `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) VALUES ('mail', 'shop', '1', 'orders', '41', {now})`)
	r.d.Exec(t, r.db, `INSERT INTO seambus_rates VALUES ('fdd6ddde1eed6456adb01e9ae7904da4/failing', 1, '{}')`)
	return r
}

func TestRenamePrintsJSONAndNeedsNoConfiguration(t *testing.T) {
	t.Parallel()
	r := stoppedMail(t)
	code, out, errOut := call(t, append(words(renameMail), "--json", "--dsn-env", newVariable(t, r.d.DSN))...)
	var got struct {
		Group, To               string
		Renamed                 bool
		Rows                    map[string]int
		Refusals, Doubts, Notes []string
	}
	if err := json.Unmarshal([]byte(out), &got); code != exitOK || err != nil {
		t.Fatalf("exit %d, %v: %s%s", code, err, out, errOut)
	}
	if got.Group != "mail" || got.To != "letters" || !got.Renamed || got.Rows["seambus_inbox"] != 1 || got.Refusals == nil || got.Doubts == nil {
		t.Errorf("got %s", out)
	}
	wantText(t, strings.Join(got.Notes, "\n"), "position", "SQS and RabbitMQ", "Idempotency keys")
}

func TestConsoleShowsARenameInTheAudit(t *testing.T) {
	source := newVariable(t, stoppedMail(t).d.DSN)
	if code, out, errOut := call(t, append(words(renameMail), "--dsn-env", source)...); code != exitOK {
		t.Fatalf("exit %d: %s%s", code, out, errOut)
	}
	address := strings.TrimSuffix(serveConsole(t, "--dsn-env", source), "/")
	_, page := fetch(t, address+"/audit", func(*http.Request) {})
	wantText(t, page, "<td>rename</td>", "letters", "test (old name: mail)")
}

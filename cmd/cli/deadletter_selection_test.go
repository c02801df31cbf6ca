package cli

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestCommandsTakeTheSelectedLetters(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const dead = `SELECT count(*) FROM seambus_parked WHERE state = 'dead'`
		i := newIncident(t, d)
		i.broken.Store(true)
		for n, order := range []string{"1", "2", "3", "4"} {
			i.publish(shipped{order, 1})
			i.await(n+1, dead)
		}
		i.publish(shipped{"4", 2})
		i.await(1, `SELECT count(*) FROM seambus_parked WHERE state = 'held'`)
		d.Exec(t, i.db, `UPDATE seambus_parked SET reason = $1 WHERE state = 'dead' AND partition_key <> '2'`, "=100% \x1b[2Jfull")
		run := func(want int, line string, parts ...string) string {
			t.Helper()
			out := i.command(want, strings.Fields("deadletter "+line)...)
			for _, part := range parts {
				if !strings.Contains(out, part) || strings.Contains(out, "\x1b") {
					t.Errorf("%s lacks %q, or has a control character:\n%s", line, part, out)
				}
			}
			return out
		}
		list := func(flags, want string) (letters []letter) {
			t.Helper()
			if err := json.Unmarshal([]byte(run(0, "list --json "+flags)), &letters); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, l := range letters {
				got = append(got, fmt.Sprintf("%s+%d", l.ID, l.Behind))
			}
			if strings.Join(got, " ") != want {
				t.Fatalf("list %s: %v, want %s", flags, got, want)
			}
			return letters
		}
		full := list("--error %", "1-1+0 3-1+0 4-1+1")
		list("--state held", "4-2+0")
		if out := run(0, "export --error % --first 2", ",1-1,", ",3-1,", `'=100% \x1b[2Jfull`); strings.Count(out, "\n") != 3 {
			t.Errorf("want two letters:\n%s", out)
		}

		const discard = "discard --by ada --why test --error % "
		seal := func(parts ...string) string {
			return regexp.MustCompile(`--confirm \S+`).FindString(run(0, discard+"--dry-run", parts...))
		}
		old := seal("would discard: 3", "3 of group shipping on orders", `3 with the error: =100% \x1b`, "will be released: 1", "3-1")
		run(0, discard+"--first 1", "done: 1")
		run(1, discard+old, "nothing was done")
		run(0, fmt.Sprint(discard, "--seq ", full[1].Sequence), "done: 1")
		now := seal("would discard: 1")
		i.publish(shipped{"5", 1})
		i.await(3, dead)
		d.Exec(t, i.db, `UPDATE seambus_parked SET reason = '%' WHERE partition_key = '5'`)
		i.broken.Store(false)
		run(0, discard+now, "done: 1")
		list("--state discarded", "1-1+0 3-1+0 4-1+0")
		d.Exec(t, i.db, `UPDATE seambus_audit SET at = {ago $1} WHERE event_id = '3-1'`, (48 * time.Hour).Microseconds())
		list("--state discarded --since 24h", "1-1+0 4-1+0")
		list("--state discarded --until 24h", "3-1+0")
		run(0, "export --state discarded --until 24h", ",3-1,")
		run(0, "redrive --by ada --why test --error WAREHOUSE", "done: 1")
		list("", "5-1+0")

		for _, flag := range []string{"--error=", "--confirm=", "--first=0", "--seq="} {
			run(exitUsage, "discard --by ada --why test --group shipping "+flag, strings.Split(flag, "=")[0])
		}
		run(exitUsage, "discard --by ada --why test --key 5 --erase "+now, "also erases stale and discarded")
		if out := run(0, "discard --by ada --why test --key 5 --erase --dry-run"); strings.Contains(out, "--confirm") {
			t.Errorf("an erasure has a seal:\n%s", out)
		}
		run(exitUsage, "redrive --by ada --why test --stale --first 1", "version order")
		run(0, "discard --by ada --why test --first 1", "done: 1")
		run(exitUsage, "list --state gone", "want one of dead")

		const held = `SELECT count(*) FROM seambus_parked WHERE state = 'held'`
		i.await(0, held)
		i.broken.Store(true)
		for n := range uint64(4) {
			i.publish(shipped{"6", n + 1})
		}
		i.await(3, held)
		blocked := list("--state held", "6-2+0 6-3+0 6-4+0")
		i.broken.Store(false)
		const plain = "discard --by ada --why test --key 6 "
		both := fmt.Sprintf("%s--with-blocked --blocked-seq %d,%d ", plain, blocked[0].Sequence, blocked[1].Sequence)
		token := regexp.MustCompile(`--confirm \S+`).FindString(run(0, both+"--dry-run", "would discard: 2 blocked events", "will be released: 1", "6-3"))
		run(exitUsage, both, "requires a preview")
		run(exitUsage, plain+token, "a preview with other flags")
		first, _, _ := strings.Cut(token, "+")
		run(exitUsage, both+first, "including the part after +")
		for _, truncated := range []string{first[:len(first)-1], first + "+", token[:len(token)-1]} {
			run(exitUsage, both+truncated, "is truncated or mistyped: copy the whole token")
		}
		noneSelected := plain + "--with-blocked --blocked-type x --dry-run "
		run(0, noneSelected+confirmation.FindString(run(0, noneSelected, "+none")), "will be released: 3")
		run(exitUsage, plain+"--blocked-type x", "requires --with-blocked")
		run(1, plain+"--with-blocked --blocked-type x "+token, "nothing was done")
		run(0, both+token, "done: 1", "done: 2 blocked events")
		i.await(0, held)
		list("--state discarded --key 6", "6-1+0 6-2+0 6-3+0")
	})
}

package cli

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestOperatorFindsAndAppliesStaleEvents(t *testing.T) {
	i := newIncident(t, dialecttest.SQLite(t))
	says := func(line, want string) {
		t.Helper()
		if out := i.command(exitOK, strings.Fields(line)...); !strings.Contains(out, want) {
			t.Errorf("%s: want %q", line, want)
		}
	}
	i.publish(shipped{"41", 3}, shipped{"41", 2}, shipped{"41", 1})
	i.await(2, `SELECT count(*) FROM seambus_parked`)
	says("deadletter list --all --json", "[]")
	says("deadletter list --stale", "version 2 came after version 3")
	says("deadletter show --id 41-2 --payload", `"payload": "ey`)
	says("trace 41-2", "kept for an operator")
	says("deadletter redrive --stale --all --by ada --why restored --dry-run", "would redrive: 2\n")
	says("deadletter discard --stale --id 41-1 --by ada --why old", "done: 1")
	says("deadletter redrive --stale --key 41 --by ada --why restored", "done: 1\n")
	says("trace 41-2", "it had been stale: version 2 came after version 3")
	i.await(1, `SELECT count(*) FROM shipments WHERE id = '41-2'`)
}

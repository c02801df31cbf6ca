package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// An operator's process is killed during a redrive, and another operator repeats the command. Each
// letter is redriven once. Each event is handled once, in the order of its key: the letters, the
// events parked behind them, and events that arrive meanwhile.
func TestRedriveContinuesAfterAKill(t *testing.T) {
	t.Parallel()
	for name, database := range map[string]func(testing.TB) dialecttest.Database{"sqlite": dialecttest.SQLite, "postgres": dialecttest.Postgres} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			killRedrive(t, database(t))
		})
	}
}

func killRedrive(t *testing.T, d dialecttest.Database) {
	t.Helper()
	const kills = 2
	keys := testlevel.Size(8, 12, 50)
	i := newIncident(t, d)
	publish := func(n uint64) { // of every key
		events := make([]event.Event, keys)
		for k := range events {
			events[k] = shipped{fmt.Sprint("k", k), n}
		}
		i.publish(events...)
	}
	i.broken.Store(true)
	publish(1)
	publish(2)
	i.await(keys, `SELECT count(*) FROM seambus_parked WHERE state = 'dead'`)
	i.await(keys, `SELECT count(*) FROM seambus_parked WHERE state = 'held'`)
	i.broken.Store(false)
	redrive := func(by, rate string) (*exec.Cmd, *bytes.Buffer) {
		return start(t, append([]string{"deadletter", "redrive", "--group", "shipping", "--by", by, "--why", "fixed", "--rate", rate}, i.flags...)...)
	}

	for n := range kills {
		killed, out := redrive("ada", stalling)
		i.await(n+1, `SELECT count(*) FROM seambus_audit`)
		kill(t, killed, out)
	}
	publish(3)
	again, out := redrive("grace", "1000")
	publish(4)
	if err := again.Wait(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	i.await(4*keys, `SELECT count(*) FROM shipments`)
	i.await(0, `SELECT count(*) FROM seambus_held`)
	i.await(0, `SELECT count(*) FROM seambus_parked`)

	by := i.redriven()
	t.Logf("redriven by whom: %v; the second said %s", by, out)
	if by["ada"] != kills || by["grace"] != keys-kills || !strings.Contains(out.String(), fmt.Sprintf("done: %d;", keys-kills)) {
		t.Errorf("redriven %v, want %d by ada and %d by grace", by, kills, keys-kills)
	}
	for k := range keys {
		if got, want := i.handled(fmt.Sprint("k", k)), fmt.Sprintf("k%[1]d-1 k%[1]d-2 k%[1]d-3 k%[1]d-4 ", k); got != want {
			t.Errorf("handled in the order %s, want %s", got, want)
		}
	}
}

// redriven counts the redriven letters of each operator. The audit must name each letter once.
func (i *incident) redriven() map[string]int {
	i.t.Helper()
	code, out, errOut := call(i.t, append(words("deadletter audit --limit 10000 --json"), i.flags...)...)
	var notes []inbox.Audit
	if err := json.Unmarshal([]byte(out), &notes); err != nil || code != exitOK {
		i.t.Fatalf("exit %d, %v: %s", code, err, errOut)
	}
	by, seen := make(map[string]int), make(map[string]bool)
	for n := range notes {
		a := &notes[n]
		if a.Action != "redrive" || a.Why != "fixed" || seen[a.ID] {
			i.t.Errorf("%+v, noted before: %t", a, seen[a.ID])
		}
		seen[a.ID] = true
		by[a.By]++
	}
	return by
}

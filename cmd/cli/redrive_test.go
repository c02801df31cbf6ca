package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
)

// An operator's process is killed during a redrive, and another operator repeats the command. Each
// letter is redriven once. Each event is handled once, in the order of its key: the letters, the
// events parked behind them, and events that arrive meanwhile.
func TestRedriveContinuesAfterAKill(t *testing.T) {
	for name, database := range map[string]func(testing.TB) dialecttest.Database{"sqlite": dialecttest.SQLite, "postgres": dialecttest.Postgres} {
		t.Run(name, func(t *testing.T) { killRedrive(t, database(t)) })
	}
}

func killRedrive(t *testing.T, d dialecttest.Database) {
	t.Helper()
	const keys, rate = 50, 25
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
	redrive := func(by string, rate int) (*exec.Cmd, *bytes.Buffer) {
		return start(t, "deadletter", "redrive", "--group", "shipping", "--by", by, "--why", "fixed", "--rate", fmt.Sprint(rate),
			"--dialect", i.name, "--dsn-env", variable)
	}

	began := time.Now()
	killed, out := redrive("ada", rate)
	await.That(t, "a quarter is redriven", func() bool { return i.count(`SELECT count(*) FROM seambus_audit`) >= keys/4 })
	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := killed.Wait(); err == nil || out.Len() > 0 {
		t.Fatalf("it was not killed in the middle: %v, %s", err, out)
	}
	most := int(time.Since(began).Seconds()*rate) + 1
	publish(3)
	again, out := redrive("grace", 1000)
	publish(4)
	if err := again.Wait(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	i.await(4*keys, `SELECT count(*) FROM shipments`)
	i.await(0, `SELECT count(*) FROM seambus_held`)
	i.await(0, `SELECT count(*) FROM seambus_parked`)

	by := i.redriven()
	t.Logf("redriven by whom: %v; the second said %s", by, out)
	if by["ada"] < keys/4 || by["ada"] > most || by["grace"] == 0 || by["ada"]+by["grace"] != keys ||
		!strings.Contains(out.String(), fmt.Sprintf("done: %d;", by["grace"])) {
		t.Errorf("redriven %v, want %d together, of which the first had time for %d", by, keys, most)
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
	code, out, errOut := call(i.t, "deadletter", "audit", "--limit", "10000", "--json", "--dialect", i.name, "--dsn-env", variable)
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

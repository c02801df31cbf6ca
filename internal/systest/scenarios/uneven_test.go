package scenarios_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/partition"
)

// entryAdded is an entry in an account. The entries of each account have numbers from 0.
type entryAdded struct {
	Account string
	Number  int
}

func (entryAdded) EventType() string      { return "entry.added" }
func (e entryAdded) PartitionKey() string { return e.Account }

// entryChecked is an entry whose handler calls the auditor, so the test decides when it ends.
type entryChecked struct{ entryAdded }

func (entryChecked) EventType() string { return "entry.checked" }

var entries = event.NewTopic("entries", entryAdded{}, entryChecked{})

const (
	ledgerPartitions  = 6
	ledgerConcurrency = 6

	// The import is the account with the backlog. It is longer than max_waiting, RabbitMQ's prefetch and
	// the outbox's in_flight. Its tail is short enough that no broker may let another key wait for it.
	importAccount  = "import"
	importEntries  = 2200
	importTail     = 800
	ledgerInFlight = 500

	// In each round of traffic a busy account gets this many entries, and a quiet account gets one.
	busyEntries = 20
)

func TestOtherKeysGoOnBesideABacklogAndASickReplica(t *testing.T) {
	scenario{
		title: "Load and health are uneven: one key has a backlog of 2,200 events, with an `in_flight` of 500, and three keys have most of the other traffic. " +
			"One of three processes loses its database, and later one loses its broker. The other keys use all free places of the healthy processes, `status` names the " +
			"process without its database, and both return by themselves. Each event takes effect once, in order, at its first attempt. The figure is the keys that " +
			"[waited](../reference/limits.md#when-other-keys-wait) until the backlog was shorter.",
		yaml: fmt.Sprintf(`
outboxes: {default: {database: main, in_flight: %d}}
subscriptions: {entries/ledger: {concurrency: %d, timeout: 1h, retry: {max_attempts: 1}}}`, ledgerInFlight, ledgerConcurrency),
		// On sql and NATS it needs more than 40 seconds too, but it mostly waits, and CI must have it.
		slow:    []string{"Kafka", "RabbitMQ", "SQS", "SNS"},
		needs:   "order, and a handover",
		service: serveLedger,
		test: func(t *testing.T, w *world) {
			maps.Copy(w.transport, withPartitions(ledgerPartitions)[w.broker])
			w.create()
			l := newLedger(w)
			all := []*process{w.startWithOwnRoute("a"), w.startWithOwnRoute("b"), w.startWithOwnRoute("c")}
			l.awaitWork(all...)

			t.Log("the import begins")
			l.beginImport()
			behind := l.passImport()

			l.awaitRenewals(len(all))
			sick := l.importer(all)
			t.Logf("process %s loses its database", sick.name)
			sick.database.Cut()
			w.awaitLog(sick, onStandby)
			w.figures = fmt.Sprintf("%d of %d keys waited", l.lacking(behind), len(behind))
			if w.scheme == "sqs" { // there a call that succeeds now would keep its key for ten minutes
				l.auditor.hangUp(sick)
			}
			l.auditor.allow(importAccount, importEntries-importTail)
			l.awaitImport(importEntries - importTail)
			l.fillPlaces(without(all, sick))
			l.wantNamed(sick, without(all, sick))
			t.Logf("process %s gets its database back", sick.name)
			sick.database.Restore()
			l.awaitWork(sick)

			sick = l.importer(all)
			t.Logf("process %s loses its broker", sick.name)
			sick.cut()
			l.fillPlaces(without(all, sick))
			t.Logf("process %s gets its broker back", sick.name)
			sick.restore()
			l.auditor.allow(importAccount, importEntries)
			l.awaitImport(importEntries)
			l.awaitWork(sick)

			for _, p := range all {
				p.kill() // so that the counts are final
			}
			l.wantEachOnceInOrder()
			t.Log(w.figures)
		},
	}.run(t)
}

func serveLedger(s *service) error {
	book := func(ctx context.Context, e entryAdded) error {
		tx, err := pgxinbox.Tx(ctx)
		if err == nil {
			_, err = tx.Exec(ctx, `INSERT INTO entries VALUES ($1, $2, $3, $4)`, e.Account, e.Number, s.name, middleware.Attempt(ctx))
		}
		return err
	}
	check := func(ctx context.Context, e entryChecked) (string, error) {
		return buyLabel(ctx, labelAsked{fmt.Sprint(s.name, "/", e.Account, "/", e.Number)})
	}
	bus.Subscribe(s.Bus(), entries, "ledger", bus.On(book),
		bus.Call(check, func(ctx context.Context, e entryChecked, _ string) error { return book(ctx, e.entryAdded) }))
	return nil
}

func without(all []*process, p *process) []*process {
	return slices.DeleteFunc(slices.Clone(all), func(other *process) bool { return other == p })
}

// ledger records the entries, and reads what the service has made of them.
type ledger struct {
	*world
	auditor     *auditor
	busy, quiet []string       // accounts
	recorded    map[string]int // entries by account
}

// newLedger gives each partition enough quiet accounts to fill all places of a process. The busy accounts
// are not in the partition of the import.
func newLedger(w *world) *ledger {
	w.exec(`CREATE TABLE entries (account text, number integer, process text, attempt integer, position serial); CREATE INDEX ON entries (account, number)`)
	l := &ledger{world: w, auditor: newAuditor(w), recorded: map[string]int{}}
	var quietIn [ledgerPartitions]int
	for n := 0; len(l.quiet) < ledgerPartitions*ledgerConcurrency; n++ {
		account := fmt.Sprint("account-", n)
		if p := partition.Of(account, ledgerPartitions); len(l.busy) < 3 && !inImportsPartition(account) {
			l.busy = append(l.busy, account)
		} else if quietIn[p] < ledgerConcurrency {
			quietIn[p]++
			l.quiet = append(l.quiet, account)
		}
	}
	return l
}

func inImportsPartition(account string) bool {
	return partition.Of(account, ledgerPartitions) == partition.Of(importAccount, ledgerPartitions)
}

// next returns the next n entries of each account. Those at the given offsets call the auditor.
func (l *ledger) next(accounts []string, n int, checked ...int) (events []event.Event) {
	for offset := range n {
		for _, account := range accounts {
			e := entryAdded{account, l.recorded[account]}
			l.recorded[account]++
			if slices.Contains(checked, offset) {
				events = append(events, entryChecked{e})
			} else {
				events = append(events, e)
			}
		}
	}
	return events
}

// beginImport records the import and, behind it, an entry of each quiet account. The relay must not keep
// these until the import fits into in_flight. The import stops at its first entry, and again at its tail.
func (l *ledger) beginImport() {
	l.t.Helper()
	l.record(entries, slices.Concat(l.next([]string{importAccount}, importEntries, 0, importEntries-importTail), l.next(l.quiet, 1))...)
	l.awaitPublished(l.quiet)
	ahead := l.count(`SELECT count(*) FROM seambus_outbox WHERE partition_key = $1
AND published_at < (SELECT max(published_at) FROM seambus_outbox WHERE partition_key <> $1)`, importAccount)
	if l.t.Logf("the relay has published %d events of the import before the other keys", ahead); ahead > importEntries/2 {
		l.t.Errorf("other keys have waited in the outbox for %d events of the import", ahead)
	}
}

// passImport records traffic behind the import, and returns its accounts. It waits for those that may not
// wait for the import: all on SQS, none on RabbitMQ, and otherwise those of the other partitions.
func (l *ledger) passImport() (behind []string) {
	l.t.Helper()
	if l.scheme != "sqs" { // there the length of the backlog makes no difference
		l.awaitPublished([]string{importAccount})
	}
	l.record(entries, slices.Concat(l.next(l.busy, busyEntries), l.next(l.quiet, 1))...)
	behind = slices.Concat(l.busy, l.quiet)
	passing := slices.DeleteFunc(slices.Clone(behind), func(account string) bool {
		return l.broker == "RabbitMQ" || l.scheme != "sqs" && inImportsPartition(account)
	})
	l.awaitPublished(behind)
	l.awaitBooked("other keys pass the import", passing)
	return behind
}

// importer waits until the import calls the auditor from one of the processes, and returns that one.
func (l *ledger) importer(among []*process) *process {
	l.t.Helper()
	found := -1
	l.await("a healthy process has the import", func() bool {
		found = slices.IndexFunc(among, func(p *process) bool {
			return l.auditor.count(func(c check) bool { return c.process == p.name && c.account == importAccount }) > 0
		})
		return found >= 0
	})
	return among[found]
}

func (l *ledger) awaitImport(entries int) {
	l.t.Helper()
	l.awaitNoneLeft("the import goes on", func() int {
		return entries - l.count(`SELECT coalesce(max(number) + 1, 0) FROM entries WHERE account = $1`, importAccount)
	})
}

// fillPlaces lets the import and the busy accounts wait for the auditor, with more entries behind them.
// The quiet accounts must then get all other places of the healthy processes.
func (l *ledger) fillPlaces(healthy []*process) {
	l.t.Helper()
	importer, others := l.importer(healthy), slices.Concat(l.busy, l.quiet)
	l.awaitBooked("the healthy processes handle all other keys", others)

	// The first entries only collect the later ones, so that SQS gives many of one key in its next answer.
	first := l.recorded[l.busy[0]]
	l.record(entries, l.next(l.busy, busyEntries, 0, 1)...)
	l.awaitPublished(l.busy)
	for _, account := range l.busy {
		l.auditor.allow(account, first+1)
	}
	l.await("each busy key has a call", func() bool {
		return l.auditor.count(func(c check) bool { return slices.Contains(l.busy, c.account) && c.number == first+1 }) >= len(l.busy)
	})

	if l.broker == "RabbitMQ" { // only one member is active
		healthy = []*process{importer}
	}
	l.record(entries, l.next(l.quiet, 1, 0)...)
	for _, p := range healthy {
		l.await("all places of process "+p.name+" are used", func() bool {
			return l.auditor.count(func(c check) bool { return c.process == p.name }) == ledgerConcurrency
		})
	}
	for _, account := range others {
		l.auditor.allow(account, l.recorded[account])
	}
	l.awaitBooked("all other keys are done", others)
}

// awaitRenewals waits until so many processes have reported since the latest start. A start shortens the time in
// which the status names the others from a day to three minutes. Their next report restores the day.
func (l *ledger) awaitRenewals(processes int) {
	l.t.Helper()
	l.await("each process renews its summary", func() bool {
		return processes == l.count(`SELECT count(*) FROM seambus_rates, json_each(CAST(shares AS json))
WHERE grp LIKE '%/failing' AND CAST(value->'renewal'->>'until' AS timestamptz) > now() + interval '1 hour'`)
	})
}

// wantNamed waits until the status names the sick process. It must not name a healthy one.
func (l *ledger) wantNamed(sick *process, healthy []*process) {
	l.t.Helper()
	var out string
	defer func() { l.t.Logf("status:\n%s", out) }()
	l.await("status names process "+sick.name, func() bool {
		out, _ = l.command("status")
		return sick.isNamedIn(out)
	})
	for _, p := range healthy {
		if p.isNamedIn(out) {
			l.t.Errorf("status names the healthy process %s", p.name)
		}
	}
}

// awaitWork records entries until each of the processes has booked one.
func (l *ledger) awaitWork(processes ...*process) {
	l.t.Helper()
	if l.broker == "RabbitMQ" && len(processes) > 1 { // only one member is active
		return
	}
	before := l.count(`SELECT coalesce(max(position), 0) FROM entries`)
	for _, p := range processes {
		l.await("process "+p.name+" gets work", func() bool {
			if l.count(`SELECT count(*) FROM entries WHERE process = $1 AND position > $2`, p.name, before) > 0 {
				return true
			}
			last := l.probe()
			if l.broker == "RabbitMQ" && last != p { // the active member goes to the end of the line
				last.cut()
				last.restore()
			}
			return false
		})
	}
	l.awaitBooked("the entries are booked", l.quiet)
}

// probe has an entry booked in each partition, and returns the process that has booked the last one.
func (l *ledger) probe() *process {
	l.t.Helper()
	var accounts []string
	for n := range ledgerPartitions {
		accounts = append(accounts, l.quiet[slices.IndexFunc(l.quiet, func(account string) bool { return partition.Of(account, ledgerPartitions) == n })])
	}
	l.record(entries, l.next(accounts, 1)...)
	l.awaitBooked("the entries are booked", accounts)
	var name string
	must(l.t, l.db.QueryRowContext(l.t.Context(), `SELECT process FROM entries ORDER BY position DESC LIMIT 1`).Scan(&name))
	return l.processes[slices.IndexFunc(l.processes, func(p *process) bool { return p.name == name })]
}

func (l *ledger) awaitPublished(accounts []string) {
	l.t.Helper()
	l.awaitNoneLeft("the relay publishes the entries", func() int {
		return l.count(`SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL AND partition_key = ANY($1)`, accounts)
	})
}

// awaitBooked fails at once after a dead letter.
func (l *ledger) awaitBooked(what string, accounts []string) {
	l.t.Helper()
	l.await(what, func() bool {
		l.wantNoDeadLetter()
		return l.lacking(accounts) == 0
	})
}

// lacking returns how many of the accounts lack their last entry.
func (l *ledger) lacking(accounts []string) int {
	l.t.Helper()
	last := make([]int, len(accounts))
	for i, account := range accounts {
		last[i] = l.recorded[account] - 1
	}
	return l.count(`SELECT count(*) FROM unnest($1::text[], $2::integer[]) AS last (account, number)
WHERE number >= 0 AND NOT EXISTS (SELECT FROM entries WHERE (account, number) = (last.account, last.number))`, accounts, last)
}

func (l *ledger) wantEachOnceInOrder() {
	l.t.Helper()
	l.wantNoDeadLetter()
	if effects, events := l.count(`SELECT count(*) FROM entries`), l.count(`SELECT count(*) FROM seambus_outbox`); effects != events {
		l.t.Errorf("%d events have %d effects", events, effects)
	}
	const numbered = `(SELECT number, row_number() OVER (PARTITION BY account ORDER BY position) - 1 AS want FROM entries) AS numbered`
	if n := l.count(`SELECT count(*) FROM ` + numbered + ` WHERE number <> want`); n > 0 {
		l.t.Errorf("%d entries are not at their place in the account", n)
	}
	if n := l.count(`SELECT count(*) FROM entries WHERE attempt <> 1`); n > 0 {
		l.t.Errorf("%d entries have needed another attempt", n)
	}
}

// auditor is the other system. It answers a call when the test allows the entry.
type auditor struct {
	mu      sync.Mutex
	open    map[*check]bool
	allowed map[string]int // entries by account
}

// check is a call of the auditor.
type check struct {
	process, account string
	number           int
	answer           context.CancelFunc
	fails            bool
}

func newAuditor(w *world) *auditor {
	a := &auditor{open: map[*check]bool{}, allowed: map[string]int{}}
	server := httptest.NewServer(a)
	w.t.Cleanup(server.Close)
	w.env = append(w.env, carrierVariable+"="+server.URL)
	return a
}

func (a *auditor) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	ctx, answer := context.WithCancel(r.Context())
	defer answer()
	path := strings.Split(r.URL.Path, "/")
	number, _ := strconv.Atoi(path[3])
	c := &check{path[1], path[2], number, answer, false}
	a.mu.Lock()
	if a.open[c] = true; number < a.allowed[c.account] {
		answer()
	}
	a.mu.Unlock()
	<-ctx.Done()
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.open, c)
	if c.fails {
		panic(http.ErrAbortHandler)
	}
}

// hangUp lets the open calls of a process fail.
func (a *auditor) hangUp(p *process) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.open {
		if c.process == p.name {
			c.fails = true
			c.answer()
		}
	}
}

// allow answers the calls for the first n entries of an account, now and later.
func (a *auditor) allow(account string, n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.allowed[account] = n
	for c := range a.open {
		if c.account == account && c.number < n {
			c.answer()
		}
	}
}

// count returns the number of open calls that match.
func (a *auditor) count(matches func(check) bool) (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.open {
		if matches(*c) {
			n++
		}
	}
	return n
}

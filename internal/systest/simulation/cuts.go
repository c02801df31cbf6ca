package simulation

import (
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// With the features lost-connections and silent-connections, single connections of the processes fail while
// the database is healthy. They need the feature sql, and change nothing on SQLite.

// These targets of a cut are connections. Each other one is a part of a statement.
const (
	theKeptOne  = "the kept connection"
	theListener = "the listener"
)

// keptAfter is how long a connection must be out of its pool to be taken for the kept one.
const keptAfter = 500 * time.Millisecond

var targets = []string{
	theKeptOne, theKeptOne, theKeptOne, theListener, "", "", "COMMIT", "COMMIT",
	"seambus_log ", "seambus_log_members", "seambus_log_positions", "seambus_outbox", "effects", "pg_notify", "pg_notify",
}

// cut lets one connection of a process fail when it sends what Target names. The next steps run meanwhile.
type cut struct {
	Member  int
	Saga    bool // the process is one of the saga
	Target  string
	Skip    int           // so many matching packets pass before
	Arrives bool          // the server gets the packet, and only the answer is lost
	Silence time.Duration // until the process learns of the loss, if it has not given up by then
}

// drawCuts inserts cuts into the steps of a plan.
func drawCuts(d dice, offer func(name string, percent int)) {
	p := d.plan
	offer("lost-connections", 65)
	offer("silent-connections", 50)
	var silences []time.Duration
	if p.has("lost-connections") {
		silences = append(silences, 0, 0, 0, 0)
	}
	if p.has("silent-connections") {
		silences = append(silences, time.Second, 4*time.Second, 20*time.Second) // the last one outlasts each lease and deadline
	}
	if silences == nil {
		return
	}
	draw := func() cut {
		return cut{Member: d.below(60), Target: oneOf(d, targets...), Skip: oneOf(d, 0, 0, 1, 2, 5), Arrives: d.chance(50), Silence: oneOf(d, silences...)}
	}
	insert := func(s step) { p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), s) }
	for range oneOf(d, 2, 5, 10) {
		c := draw()
		c.Saga = d.with("sagas", 30)
		insert(c)
	}
	if c := draw(); d.with("calls", 70) && !p.has("swap") { // the second broker has much shorter leases
		insert(cutDuringCalls{c})
	}
}

func (s cut) run(w *world) {
	p := w.process(s.Member)
	if s.Saga {
		p = w.sagas.members[s.Member%len(w.sagas.members)]
	}
	// A start may fail if it loses a connection.
	if p.network != nil && await.Until(func() bool { return p.ready() || p.dead.Load() }) {
		p.network.arm(&s)
	}
}

func (s cut) hits(x *wire, text string) bool {
	if s.Target == theKeptOne {
		return !x.listens.Load() && time.Since(time.Unix(0, x.lent.Load())) > keptAfter
	}
	return strings.Contains(strings.ReplaceAll(text, "COMMITTED", ""), s.Target) // an isolation level is not a COMMIT
}

func (s cut) describe() string {
	what := "is lost"
	if s.Silence > 0 {
		what = fmt.Sprint("is silent for ", s.Silence)
	}
	return fmt.Sprintf("a connection %s (target %q, its packet arrives: %t)", what, s.Target, s.Arrives)
}

// stopCuts removes the cuts that wait for their connections.
func (w *world) stopCuts() {
	for _, p := range slices.Concat(*w.members.Load(), w.sagas.members[:]) {
		if p != nil {
			p.network.arm(nil)
		}
	}
}

// cutDuringCalls keeps first steps running while a connection fails, until a lease could have ended. It begins
// when no partition of the group has to move. The model judges the period unless the machine was slow.
type cutDuringCalls struct{ Cut cut }

func (s cutDuringCalls) run(w *world) {
	p, lease := w.process(s.Cut.Member), w.plan.log.Lease
	if p.network == nil {
		return
	}
	w.stopCuts()
	defer w.calm.Store(w.calm.Swap(true)) // pauses would use up the lease
	if !within(2*lease, func() bool { return w.atRest(p.service) }) {
		return
	}
	fact := model.Cut{Begin: w.now(), Group: p.service.Name}
	wasQuick := w.watchMachine(lease / 10)
	held, calls := make(chan struct{}), w.firstSteps.Load()
	w.gathered.Store(&held)
	defer close(held)
	var events writes
	for k := range 6 {
		events.List = append(events.List, write{topic: w.plan.topics()[0], key: fmt.Sprint("k", k), records: true, kind: k % 2, advance: 1})
	}
	events.run(w)
	before, _ := p.network.faults()
	if within(lease, func() bool { return w.firstSteps.Load() > calls }) {
		p.network.arm(&s.Cut)
		if within(lease, func() bool { cuts, _ := p.network.faults(); return cuts > before }) {
			await.Work(min(s.Cut.Silence, lease) + lease/3)
			fact.End = w.now()
		}
		p.network.arm(nil)
	}
	if wasQuick() && fact.End != 0 {
		w.note(func(h *model.History) { h.Cuts = append(h.Cuts, fact) })
	}
}

// within reports whether a fact becomes true in some time. It is for steps that may be left out.
func within(limit time.Duration, fact func() bool) (happened bool) {
	end := time.Now().Add(limit)
	await.Until(func() bool {
		happened = fact()
		return happened || time.Now().After(end)
	})
	return happened
}

// atRest reports whether the processes of a service run, have only sound connections, and own their shares.
func (w *world) atRest(s service) bool {
	for _, p := range *w.members.Load() {
		_, unnoticed := p.network.faults()
		if p.service.Name == s.Name && (!p.ready() || p.dead.Load() || unnoticed > 0) {
			return false
		}
	}
	for _, topic := range w.plan.topics() {
		owned, err := w.ownedPartitions(topic, s.Name)
		if w.conflict(err) || !w.ok("read the partitions", err) || len(owned) != s.Members {
			return false
		}
		for place, n := range owned {
			if n != (w.plan.log.Partitions+s.Members-1-place)/s.Members {
				return false
			}
		}
	}
	return true
}

// ownedPartitions counts the partitions of each living member, in the order in which they get their shares.
func (w *world) ownedPartitions(topic, group string) (owned []int, err error) {
	d, err := dialect.For(w.db)
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf(`SELECT (SELECT count(*) FROM seambus_log_positions o WHERE o.topic = m.topic AND o.grp = m.grp AND o.owner = m.member)
FROM seambus_log_members m WHERE m.topic = '%s' AND m.grp = '%s' AND m.expires_at > {now} ORDER BY m.member`, topic, group)
	rows, err := w.db.QueryContext(w.quiet, d.Statement(text).Text)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var n int
		if err := rows.Scan(&n); err != nil {
			return nil, err
		}
		owned = append(owned, n)
	}
	return owned, rows.Err()
}

// watchMachine opens a connection and commits a row, again and again, until wasQuick is called. wasQuick
// reports whether each such round has ended within limit.
func (w *world) watchMachine(limit time.Duration) (wasQuick func() bool) {
	db := sql.OpenDB(&connector{world: w, driver: w.plain.Driver(), dsn: w.dsn})
	db.SetMaxIdleConns(0)
	stop, result := make(chan struct{}), make(chan bool)
	go func() {
		_, err := db.ExecContext(w.quiet, `CREATE TABLE IF NOT EXISTS probes (n integer)`)
		quick := true
		for last, more := time.Now(), true; more && err == nil; last = time.Now() {
			select {
			case <-stop:
				more = false
			case <-time.After(limit / 3):
			}
			_, err = db.ExecContext(w.quiet, `INSERT INTO probes VALUES (1)`)
			quick = quick && time.Since(last) < limit
		}
		result <- w.ok("watch the machine", errors.Join(err, db.Close())) && quick
	}()
	return func() bool {
		close(stop)
		return <-result
	}
}

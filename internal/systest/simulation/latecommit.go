package simulation

import (
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
)

const (
	skippedNumbers = 300                     // enough for a relay to raise the floor of its polls
	quietSpell     = 1500 * time.Millisecond // enough for a relay to become idle, and to try that
)

// lateCommit keeps a producer's transaction open while later events are published, and while the
// relays then become idle. On PostgreSQL their polls begin at a floor, which must not pass its row.
// SQLite has one writer at a time, so the step does nothing there.
type lateCommit struct {
	Before, Late, Meanwhile writes
}

// drawLateCommit inserts one such step into a plan.
func drawLateCommit(d dice, offer func(name string, percent int)) {
	offer("late-commits", 20)
	s := lateCommit{drawWrites(d, drawRecord), drawWrites(d, drawRecord), drawWrites(d, drawRecord)}
	s.Late.List = s.Late.List[:1]
	s.Late.List[0].key = "late" // the other writes do not lock its row
	if p := d.plan; p.has("late-commits") {
		p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(s))
	}
}

func (s lateCommit) run(w *world) {
	if w.dialect == dialect.SQLite {
		return
	}
	w.writeAfterGap(s.Before)
	late := s.Late.List[0]
	late.beforeCommit = func() { w.writeAfterGap(s.Meanwhile) }
	writes{Member: s.Late.Member, List: []write{late}}.run(w)
	s.contend(w)
}

// contend lets writes of one key lock one row, before or after their Record. The first one is always
// overtaken between its Record and its lock, and the others race. The history has the order of the commits.
func (s lateCommit) contend(w *world) {
	late := s.Late.List[0]
	late.locks = locksAfterRecord
	rivals := writes{Member: s.Meanwhile.Member, List: slices.Concat(s.Meanwhile.List, s.Before.List)}
	for i := range rivals.List {
		x := &rivals.List[i]
		x.topic, x.key, x.locks = late.topic, late.key, locksBeforeRecord+lockTime(i%2)
	}
	late.beforeCommit = func() { rivals.run(w) }
	writes{Member: s.Late.Member, List: []write{late}}.run(w)
}

// writeAfterGap leaves out numbers, as rollbacks do. It then runs the writes, and lets the relays become idle.
func (w *world) writeAfterGap(s writes) {
	if w.dialect == dialect.Postgres {
		_, err := w.plain.ExecContext(w.ctx, `SELECT nextval(pg_get_serial_sequence('seambus_outbox', 'seq')) FROM generate_series(1, $1)`, skippedNumbers)
		w.ok("leave out numbers", err)
	}
	s.run(w)
	await.Work(quietSpell)
}

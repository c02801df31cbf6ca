package simulation

import (
	"context"
	"database/sql"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/route"
)

// Run carries out a plan on an empty database, stops the faults, waits until the work has ended, and
// returns what has happened. It stops waiting if nothing has changed for the time of patience.
func Run(t *testing.T, d dialecttest.Database, plan *Plan, patience time.Duration) (h *model.History) {
	t.Helper()
	run := func(t *testing.T) {
		t.Helper()
		w := newWorld(t, d, plan)
		defer w.close()
		h = w.run(patience)
	}
	if d.Name == dialect.SQLite {
		synctest.Test(t, run)
	} else {
		run(t)
	}
	return h
}

// world is a database, a broker and the processes that use them.
type world struct {
	journal

	tb                    testing.TB
	plan                  *Plan
	ctx, quiet            context.Context
	virtual, serializable bool
	dialect               dialect.Name
	db, plain             *sql.DB       // plain has no pauses and the default isolation
	downstream            *sql.DB       // of the reader of follow-up events; nil without that feature
	pool                  *pgxpool.Pool // behind db; nil unless the plan runs with pgx
	dsn                   string        // of db
	closeDB               func() error
	pauses                *pauses
	broker, second        *broker
	bucket                *bucket
	topics                map[string]*event.Topic
	inbox                 *inbox.Inbox // belongs to no process, like that of the command seambus
	operator              *outbox.Operator

	members            atomic.Pointer[[]*process]
	down               atomic.Pointer[downtime]
	slow               atomic.Pointer[slowness]
	gathered           atomic.Pointer[chan struct{}] // see [world.round]
	firstSteps         atomic.Int64                  // how many have begun
	brokerReturns      atomic.Int64                  // see [lateStart]
	slowMessages       atomic.Int64                  // how many more the broker takes slowly
	keyArrives         atomic.Int64                  // when consumers get the new key; zero before the rotation
	exportsDown        atomic.Bool                   // see [loseSecondBroker]
	calm               atomic.Bool                   // statements have no pauses
	cancelled          sync.Map                      // see [world.loseLeaseInStatement]
	broken             sync.Map                      // see [process.breakConnection]
	subscribed         sync.Map                      // keys are topic and group
	running, operators sync.WaitGroup
	comparing, wires   sync.WaitGroup
	over               chan struct{} // closed at the end of the history
	desk               chan struct{} // see [world.alone]

	// Only the goroutine of the steps uses these.
	route            route.Topic // of the next process
	written, started int
	upgraded         bool // the next process runs the newer release
	networks         []*network
	sagas            sagaService
	unreadable       []string
	erasedFollowUps  map[string]int // by the id of a saga's instance
}

func newWorld(tb testing.TB, d dialecttest.Database, plan *Plan) *world {
	tb.Helper()
	w := &world{tb: tb, plan: plan, ctx: await.RarePolls(tb.Context()), virtual: d.Name == dialect.SQLite, topics: map[string]*event.Topic{}}
	w.dialect, w.bucket = d.Name, &bucket{world: w}
	w.pauses = newPauses(plan.pauses)
	w.desk, w.over = make(chan struct{}, 1), make(chan struct{})
	w.erasedFollowUps = map[string]int{}
	w.quiet = context.WithValue(w.ctx, quietKey{}, true)
	w.members.Store(new([]*process))
	w.calm.Store(true)
	w.openDatabase(d)
	w.start, w.broker, w.second, w.route = time.Now(), newBroker(w), newBroker(w), onFirst
	if plan.has("sql") {
		w.broker = &broker{backlog: w.openSharedLog(), journal: &w.journal}
	}
	if w.history.Unordered = plan.has("unordered"); w.history.Unordered {
		w.broker = &broker{backlog: newPubSub(plan.pauses), journal: &w.journal}
	}
	if w.history.Slack = 2 * time.Minute; w.virtual {
		w.history.Slack, w.history.Virtual = 200*time.Millisecond, true
	}
	var err error
	w.inbox, err = inbox.New(w.db)
	w.must(err)
	w.operator, err = outbox.NewOperator(w.db, w.outboxOptions()...)
	w.must(err)
	for _, name := range plan.topics() {
		w.topics[name] = w.withKeys(event.NewTopic(name, plan.event(0, body{}), plan.event(1, body{})), false)
		for _, group := range plan.copiers() {
			w.addGroup(name, group)
		}
		if plan.has("backfill") && !plan.has("begin-with-new") && plan.broker != memory.SQS { // a log has past events for a new group; a queue has none
			w.must(w.broker.addGroup(w.ctx, name, plan.newcomer.Name))
		}
	}
	w.prepareFollowUps(d)
	w.prepareHooks()
	return w
}

func (w *world) run(patience time.Duration) *model.History {
	w.prepareSchedule()
	for _, s := range w.plan.services {
		w.startService(s)
	}
	w.awaitSchedule()
	if w.plan.has("sagas") {
		w.restartSagas()
	}
	w.calm.Store(false)
	last := make(chan struct{})
	if w.plan.has("eager-operator") {
		w.operators.Go(func() { w.decideEagerly(last) })
	}
	for _, s := range w.plan.steps {
		s.run(w)
		w.restart()
	}
	await.Work(time.Second) // the last events meet faults too
	if w.plan.has("late-copies") {
		w.copyDecided()
	}
	close(last)
	w.endSwap()
	w.finishRollout()
	w.stopFaults()
	defer w.noteRecovery()()
	w.settleSagas(patience)
	end := w.settle(patience)
	for _, p := range *w.members.Load() {
		p.stop(false)
	}
	w.compareAtEnd()
	w.searchPlaintext()
	h := w.facts()
	h.End, h.Orders = end, slices.Concat(h.Orders, w.automaticRedrives(end.Effects))
	for _, g := range h.Groups {
		for _, id := range w.unreadable {
			h.Calls = append(slices.Clip(h.Calls), model.Call{Group: g.Name, ID: id, Result: model.Unreadable})
		}
	}
	return h
}

func (w *world) startService(s service) {
	if !w.virtual { // a history must end within seconds
		s.BatchWait = min(s.BatchWait, 50*time.Millisecond)
		s.Rate *= 25
		if s.OutageWait > 0 || w.plan.mayStop() {
			s.OutageWait = 2 * time.Second
		}
	}
	w.note(func(h *model.History) { h.Groups = append(h.Groups, s.Group) })
	for _, topic := range w.plan.topics() {
		w.addGroup(topic, s.Name)
	}
	for range s.Members {
		w.members.Store(new(append(slices.Clone(*w.members.Load()), w.startProcess(s))))
	}
	w.awaitBeginning(s)
}

// process returns the current process of a member.
func (w *world) process(member int) *process {
	members := *w.members.Load()
	return members[member%len(members)]
}

// restart replaces the processes that have ended.
func (w *world) restart() {
	for i, p := range *w.members.Load() {
		if p.dead.Load() || p.stopped.Load() {
			members := slices.Clone(*w.members.Load())
			members[i] = w.startProcess(p.service)
			w.members.Store(&members) // at once: if the next start fails, close must stop this process
		}
	}
}

func (w *world) stopFaults() {
	w.calm.Store(true)
	w.disarm()
	w.restart()
	w.operators.Wait()
	w.comparing.Wait()
}

// settle returns the state in which the work has ended. Reading it takes several statements, so it
// counts only if the next reading is the same. Only the pauses between readings use up patience, so
// a slow machine gets more time.
func (w *world) settle(patience time.Duration) (state model.State) {
	defer w.endLongDelays()()
	var err error
	most := 10 * patience
	if w.virtual {
		most += defaultOutageWait // if only bad events of five keys are left, they look like an outage
	}
	attempts := 0 // during an outage nothing else changes
	for unchanged, total := time.Duration(0), time.Duration(0); unchanged < patience && total < most; {
		w.restart() // a process may have passed its crash point just before the faults stopped
		h := w.facts()
		h.End, err = w.observe()
		// An unreadable event has tries, but no calls.
		switch n := len(h.Calls) + len(h.Tries) + len(h.Watching.Sights); {
		case err != nil:
		case !reflect.DeepEqual(h.End, state) || n != attempts:
			state, attempts, unchanged = h.End, n, 0
		case model.Finished(h):
			return state
		}
		interval := 300*time.Millisecond + min(total/8, 10*time.Second)
		await.Work(interval)
		unchanged, total = unchanged+interval, total+interval
	}
	w.must(err)
	return state
}

func (w *world) close() {
	for _, p := range *w.members.Load() {
		p.cancel()
	}
	w.stopSagas()
	close(w.over)
	w.running.Wait()
	for _, n := range w.networks { // a process that has failed to start still has its connections
		n.close()
	}
	w.wires.Wait()
	w.bucket.forget()
	w.must(w.broker.close())
	w.must(w.second.close())
	w.must(w.plain.Close())
	if w.downstream != nil {
		w.must(w.downstream.Close())
	}
	_ = w.closeDB() // reports connections that a crash has broken
	if w.virtual {
		await.Virtual(time.Minute) // handlers of dead processes must end inside the bubble
	}
}

func (w *world) must(err error) {
	if w.tb.Helper(); err != nil {
		w.tb.Fatal(err)
	}
}

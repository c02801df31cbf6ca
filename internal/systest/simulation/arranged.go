package simulation

import (
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/memory"
)

// The plans of this file force situations that a random history has only with some timing.

// CopyAfterKeptResults returns a plan in which two events lose their connections after their calls, and a copy follows.
func CopyAfterKeptResults() *Plan {
	return arranged(calling, []string{"pgxpool", "calls", "pgxbus"}, lossesAndCopy{})
}

// PageWithAStaleEvent returns a plan for SQLite in which two events are copied while the watcher works.
func PageWithAStaleEvent() *Plan {
	pause := wait{100 * time.Millisecond}
	return arranged(single, []string{"watchers", "slow-watchers", "versions"},
		recordVersion(1), pause, recordVersion(1), pause, recordVersion(-1))
}

// FollowUpsBeforeARestore returns a plan for SQLite whose restore undoes calls with delivered follow-up events.
func FollowUpsBeforeARestore() *Plan {
	e := recordVersion(1) // the follow-up events of the second or the third one contain the time
	return arranged(single, []string{"follow-ups"}, consumerRestore{[]step{e, e, e, wait{5 * time.Second}}})
}

// DeadlineBehindItsCancellation returns a plan for SQLite in which a saga's deadline is parked, because the event
// that cancels it fails until the given time.
func DeadlineBehindItsCancellation(till model.Time) *Plan {
	return arranged(single, []string{"sagas", "verify"},
		sagaStep{Events: map[int]sagaEvent{0: {Delay: 1700 * time.Millisecond}}},
		wait{700 * time.Millisecond}, // past the relay's poll: events that arrive together may share a transaction, and fail together
		sagaStep{Events: map[int]sagaEvent{2: {SagaEvent: model.SagaEvent{Cancels: true}, FailsTill: till}}})
}

// RolloutDuringCalls returns a plan for SQLite in which processes stop and join while first steps run.
func RolloutDuringCalls() *Plan {
	var calls writes
	for k := range 6 {
		calls.List = append(calls.List, write{topic: "orders", key: fmt.Sprint("k", k), records: true, advance: 1, script: script{Work: 100 * time.Millisecond}})
	}
	p := arranged(calling, []string{"calls"}, calls, calls, calls, nextCall{}, shutDown{}, calls, calls, nextCall{}, shutDown{Member: 1}, wait{50 * time.Millisecond})
	p.broker, p.services[0].Members = memory.Kafka, 2
	return p
}

// CrashBehindAnUnfinishedEvent returns a plan for SQLite on the transport sql. The only process crashes when it has
// handled later events of a partition, and stored its position, while an earlier event still runs.
func CrashBehindAnUnfinishedEvent() *Plan {
	slow := writes{List: []write{{topic: "orders", key: "slow", records: true, advance: 1, script: script{Work: 120 * time.Millisecond}}}}
	e := recordVersion(1)
	return onLog(1, arranged(calling, []string{"calls"}, slow, nextCall{}, e, e, wait{100 * time.Millisecond}, kill{}))
}

// EventThatKillsItsProcess returns a plan for SQLite in which one of several concurrent events ends each process.
func EventThatKillsItsProcess() *Plan {
	var events writes
	for k := range 4 {
		work := script{Work: 50 * time.Millisecond, Kills: k == 1}
		events.List = append(events.List, write{topic: "orders", key: fmt.Sprint("k", k), records: true, advance: 1, script: work})
	}
	return arranged(calling, []string{"calls"}, events)
}

// CallsWhileTheKeptConnectionFails returns a plan for a server, on the transport sql. With a silence of zero
// the connection is lost at once.
func CallsWhileTheKeptConnectionFails(silence time.Duration) *Plan {
	p := arranged(calling, []string{"calls", "pgxpool"}, cutDuringCalls{cut{Target: theKeptOne, Silence: silence}})
	p.services[0].Members, p.services[0].Queues = 2, [2]bool{}
	return onLog(4, p)
}

// LostAnswersOnTheLog returns a plan for a server in which two processes lose connections while they publish,
// handle events and store positions.
func LostAnswersOnTheLog() *Plan {
	var steps []step
	for i, target := range []string{"seambus_log ", "effects", "COMMIT", "seambus_log_positions"} {
		e := recordVersion(1)
		steps = append(steps, cut{Target: target, Arrives: i != 1}, cut{Member: 1, Target: target, Arrives: true}, e, e, wait{300 * time.Millisecond})
	}
	p := onLog(2, arranged(single, nil, steps...))
	p.services[0].Members = 2
	return p
}

// RepairOfAnEventThatADueOneHasPassed returns a plan for a server. A scheduled event is handled while a
// transaction of its key is open. That transaction's event has the lower number, and the broker loses it.
func RepairOfAnEventThatADueOneHasPassed() *Plan {
	return arranged(single, nil, lossBehindDueEvent{})
}

// RestoreWhileConcurrentEventsWait returns a plan for a server. A scheduled event is sent while a transaction
// of its key is open. Both events still wait on the broker when the operator repairs the group.
func RestoreWhileConcurrentEventsWait() *Plan {
	return arranged(single, nil, sendAgainstNumbers{}, consumerRestore{})
}

// LossBehindConcurrentEvents is like [RestoreWhileConcurrentEventsWait], but the operator repairs the group
// because the broker has lost the key's next event.
func LossBehindConcurrentEvents() *Plan {
	next := writes{List: []write{{topic: "orders", key: "k0", records: true}}}
	return arranged(single, nil, sendAgainstNumbers{}, loss{next}, pause{Resume: true})
}

// OneProcessLosesItsDatabase returns a plan for a server. The process loses it while its handlers run.
func OneProcessLosesItsDatabase(broker memory.Mode) *Plan {
	var running writes
	for k := range 8 {
		running.List = append(running.List, write{topic: "orders", key: fmt.Sprint("k", k), records: true, advance: 1, script: script{Work: time.Second}})
	}
	p := arranged(single, []string{"lost-database"}, running, wait{300 * time.Millisecond}, loseDatabase{})
	p.broker, p.services[0].Members, p.services[0].Queues, p.services[0].DurableAttempts = broker, 3, [2]bool{}, true
	return p
}

// RolloutWithSharedIDs returns a plan in which an operator redrives an event with a shared ID, and a rollout
// redrives one that the older release could not read. Both block a later event of their key.
func RolloutWithSharedIDs() *Plan {
	newer := writes{List: []write{{topic: "orders", key: "k0", records: true, advance: 1, script: script{NeedsRollout: true}}}}
	p := arranged(single, []string{"rollouts", "shared-ids", "versions"},
		sharedID{ID: sharedPrefix, Scripts: make([]script, 2)}, deadLetter{}, decision{Action: model.Redrive, Of: model.Dead},
		newer, recordVersion(1), deadLetter{})
	p.services[0].Passes, p.services[0].Queues = false, [2]bool{}
	return p
}

// deadLetter waits until the inbox has a dead letter.
type deadLetter struct{}

func (deadLetter) run(w *world) {
	if !await.Until(func() bool { return len(w.list("", model.Dead)) > 0 }) {
		w.ok("wait for a dead letter", errors.New("there is none"))
	}
}

func onLog(partitions int, p *Plan) *Plan {
	p.features, p.broker = append(p.features, "sql"), memory.Kafka
	p.log = logSettings{Partitions: partitions, Lease: 3 * time.Second, Commit: 20 * time.Millisecond, Poll: 100 * time.Millisecond}
	return p
}

func arranged(s style, features []string, steps ...step) *Plan {
	return &Plan{
		features: features,
		services: []service{{
			Group: model.Group{Name: "billing", Passes: true, Attempts: 4, BatchSize: 2}, Members: 1,
			Handlers: [2]style{s, s}, Queues: [2]bool{true, true}, BatchWait: 5 * time.Millisecond,
		}},
		steps: append([]step{wait{time.Second}}, steps...), // meanwhile the process becomes ready
	}
}

func recordVersion(advance int) step {
	return writes{List: []write{{topic: "orders", key: "k0", records: true, advance: advance}}}
}

// nextCall waits until another first step has begun. That takes a poll if another process has the relay.
type nextCall struct{}

func (nextCall) run(w *world) {
	before := w.firstSteps.Load()
	if !await.Until(func() bool { return w.firstSteps.Load() > before }) {
		w.ok("wait for a call", errors.New("none has begun"))
	}
}

type lossesAndCopy struct{}

func (lossesAndCopy) run(w *world) {
	if _, err := w.round([]script{{LosesConnection: true}, {LosesConnection: true}}); w.ok("round", err) {
		lateCopy{}.run(w)
	}
}

type lossBehindDueEvent struct{}

func (lossBehindDueEvent) run(w *world) {
	await.Until(w.repairable)
	loss{w.writeBesideDueEvent(`effects`)}.run(w)
}

// sendAgainstNumbers pauses the group, so that two concurrent events wait on the broker.
type sendAgainstNumbers struct{}

func (sendAgainstNumbers) run(w *world) {
	await.Until(w.repairable)
	pause{}.run(w)
	w.writeBesideDueEvent(`seambus_outbox WHERE published_at IS NOT NULL`).run(w)
}

// writeBesideDueEvent returns a transaction that stays open while an event of its key is scheduled and becomes
// due. It commits when [world.count] finds one of the rows.
//
// Its event keeps the lower number. That happens only if the two commits race, so the step turns off the
// trigger of PostgreSQL. It empties the function, because producers refuse to start with a disabled trigger.
func (w *world) writeBesideDueEvent(rows string) writes {
	_, err := w.plain.ExecContext(w.ctx, `CREATE OR REPLACE FUNCTION seambus_outbox_renumber() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`)
	w.ok("turn off the trigger", err)
	due := write{topic: "orders", key: "k0", records: true, delay: 20 * time.Millisecond}
	return writes{List: []write{{topic: "orders", key: "k0", records: true, beforeCommit: func() {
		writes{List: []write{due}}.run(w)
		if !await.Until(func() bool { return w.count(rows) == 1 }) {
			w.ok("wait for the scheduled event", fmt.Errorf("it is not in %s", rows))
		}
	}}}}
}

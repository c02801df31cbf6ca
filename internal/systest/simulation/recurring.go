package simulation

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
)

// With the feature schedules, each process has the same schedule. Its rule is due in the first seconds of
// a day, and in its zone that day begins just before the history. So some due times are in the past, and
// the work ends without a restart, which could hide a schedule that is stuck.

// pastSeconds is how long the day has lasted when the history begins.
const pastSeconds = 2

// cronRule is due at each multiple of Every seconds, up to Last.
type cronRule struct{ Every, Last int }

type tick struct{ Due model.Time }

func (tick) EventType() string    { return "tick" }
func (tick) PartitionKey() string { return "" }

var ticks = event.NewTopic("ticks", tick{})

// drawRecurring draws the rule, and inserts the faults that concern it.
func drawRecurring(d dice, offer func(name string, percent int)) {
	p := d.plan
	if p.has("swap") { // the topic would have to move too
		return
	}
	if offer("schedules", 25); !p.has("schedules") {
		return
	}
	p.rule = cronRule{Every: oneOf(d, 1, 1, 2), Last: pastSeconds + oneOf(d, 4, 6, 8)}
	insert := func(applies bool, s ...step) {
		if at := d.below(len(p.steps) + 1); applies {
			p.steps = slices.Insert(p.steps, at, s...)
		}
	}
	insert(p.has("crashes"), kill{d.below(60), crash.Recorded}, wait{time.Second})
	insert(d.chance(50), standstill{For: d.milliseconds(1100, 2500), Crash: p.has("crashes")})
	for i, s := range p.steps {
		if r, ok := s.(producerRestore); ok { // the restore then often removes an event
			r.Between = append(r.Between, wait{time.Second})
			p.steps[i] = r
		}
	}
}

// standstill ends all processes of the services, and lets time pass before they start again.
type standstill struct {
	For   time.Duration
	Crash bool
}

func (s standstill) run(w *world) {
	for i := range *w.members.Load() {
		if s.Crash {
			kill{Member: i}.run(w)
		} else {
			shutDown{Member: i}.run(w)
		}
	}
	await.Work(s.For)
}

// midnight returns the beginning of the rule's day.
func (w *world) midnight() time.Time {
	return w.start.Truncate(time.Second).Add(-pastSeconds * time.Second)
}

// prepareSchedule notes the due times. Call it before the first process starts.
func (w *world) prepareSchedule() {
	if !w.plan.has("schedules") {
		return
	}
	_, err := w.plain.ExecContext(w.ctx, createReceipts)
	w.must(err)
	w.addGroup(ticks.Name(), readerGroup)
	first, rule := w.midnight().Sub(w.start), w.plan.rule
	fact := model.Recurring{
		Topic: ticks.Name(), Start: w.now(),
		First: first, Every: time.Duration(rule.Every) * time.Second, Last: first + time.Duration(rule.Last)*time.Second,
	}
	w.note(func(h *model.History) { h.Recurring = fact })
}

// joinSchedule gives a process the schedule, and makes it a reader of the events.
func (p *process) joinSchedule(box *outbox.Outbox) {
	w := p.world
	if !w.plan.has("schedules") {
		return
	}
	const day = 24 * 60 * 60
	zone := time.FixedZone("simulation", -int(w.midnight().Unix()%day))
	rule := fmt.Sprintf("0-%d/%d 0 0 * * *", w.plan.rule.Last, w.plan.rule.Every)
	box.Every("tick", rule, zone, ticks, func(due time.Time) event.Event { return tick{due.Sub(w.start)} })
	read[tick](p, ticks, p.db)
	p.upSince.Store(int64(w.now()))
}

// leaveSchedule notes how long a process has had the schedule.
func (p *process) leaveSchedule() {
	if since := p.upSince.Swap(0); since != 0 {
		fact := model.Uptime{Begin: model.Time(since), End: p.world.now()}
		p.world.note(func(h *model.History) { h.Recurring.Uptimes = append(h.Recurring.Uptimes, fact) })
	}
}

// awaitSchedule waits until the schedule and its reader have begun, so that each backup knows them.
func (w *world) awaitSchedule() {
	if !w.plan.has("schedules") {
		return
	}
	began := await.Until(func() bool {
		return w.count(`seambus_outbox_recurring`) == 1 && w.count(`seambus_retentions WHERE types IS NOT NULL AND topic = 'ticks'`) == 1
	})
	if !began {
		w.ok("schedule", errors.New("it has not begun"))
	}
	at := w.now()
	w.note(func(h *model.History) { h.Recurring.Started = at })
}

// noteTick notes a message of the schedule that the broker accepts.
func (w *world) noteTick(msg *message.Message) {
	var e tick
	env, err := event.FromMessage(msg)
	if !w.ok("read a tick", errors.Join(err, json.Unmarshal(msg.Payload, &e))) { //nolint:musttag // the same type has written it
		return
	}
	fact := model.Tick{ID: env.ID, Due: e.Due, Recorded: env.Time.Sub(w.start), Sent: w.now()}
	w.note(func(h *model.History) { h.Recurring.Ticks = append(h.Recurring.Ticks, fact) })
}

func (w *world) observeTicks(s *model.State) error {
	if !w.plan.has("schedules") {
		return nil
	}
	lag, lagErr := w.lag(ticks.Name(), readerGroup)
	s.Unacked += int(lag)
	handled, err := receipts[tick](w.quiet, w.db)
	for _, e := range handled {
		s.Ticks = append(s.Ticks, e.Due)
	}
	return errors.Join(lagErr, err)
}

package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// With the feature crowds, many events meet the same fate: they fail, are filtered, or wait out a long outage. Only
// then do calls or waits show that grow with the number of events.

// crowd records Each events for each of Keys keys. If Outage is not zero, the called system is down for that long.
type crowd struct {
	Keys, Each int
	Script     script
	Outage     time.Duration
	Err        error
}

func drawCrowds(d dice, offer func(name string, percent int)) {
	p, percent := d.plan, 10
	if p.has("unordered") || p.has("filter") || p.has("dead-letter-topic") {
		percent = 60
	}
	if offer("crowds", percent); !p.has("crowds") {
		return
	}
	s := crowd{Keys: 1, Each: 20}
	switch {
	case p.has("outages") && !p.has("sql") && d.chance(60): // on sql the polls of a long time are too expensive
		s.Keys, s.Outage, s.Err = oneOf(d, 1, 2, 8, 24), oneOf(d, 30*time.Second, 2*time.Minute), oneOf(d, errDown, errUnavailable, errUnavailableFor)
		s.Each = max(32/s.Keys, 4)
		for i := range p.services {
			if p.services[i].OutageWait > 0 {
				p.services[i].OutageWait = time.Hour
			}
		}
	case p.has("filter") && d.chance(70):
		s.Script.Filtered = true
	case p.has("dead-letter-topic") && d.chance(70):
		s.Script = script{Failure: "permanent", Times: 999}
	default:
		s.Each, s.Script = 8, script{Failure: oneOf(d, retryInInbox, retryInInbox, "error"), Times: 999}
		if !p.has(s.Script.Failure) {
			p.features = append(p.features, s.Script.Failure)
		}
	}
	p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(s))
}

func (s crowd) run(w *world) {
	if s.Outage > 0 {
		outage{For: s.Outage, Err: s.Err}.run(w)
	}
	var round writes
	for k := range s.Keys {
		round.List = append(round.List, write{topic: "orders", key: fmt.Sprint("k", k), records: true, advance: 1, script: s.Script})
	}
	for range s.Each {
		round.run(w)
	}
}

// FailingKeyWithoutOrder returns a plan for SQLite in which each event of a key fails until it is a dead letter.
func FailingKeyWithoutOrder() *Plan {
	return arranged(single, []string{"unordered"}, crowd{Keys: 1, Each: 8, Script: script{Failure: retryInInbox, Times: 999}})
}

// OutageWithoutOrder returns a plan for SQLite in which the events of so many keys wait out an outage.
func OutageWithoutOrder(keys, each int, lasts time.Duration) *Plan {
	p := arranged(single, []string{"unordered"}, crowd{Keys: keys, Each: each, Outage: lasts, Err: errUnavailable})
	p.subscribers = 16
	if keys >= 5 { // the subscription notices the outage by itself
		p.steps[1], p.services[0].OutageWait = crowd{Keys: keys, Each: each, Outage: lasts, Err: errDown}, time.Hour
	}
	return p
}

// ChangeOfBrokerWithoutRecords returns a plan for SQLite with the feature filter or dead-letter-topic. During a change
// of broker twenty events of a key end in that way. Then the producer takes the last step before the group, so the
// key's next event is only on the new broker, behind their copies.
func ChangeOfBrokerWithoutRecords(feature string) *Plan {
	s := script{Filtered: true}
	if feature != "filter" {
		s = script{Failure: "permanent", Times: 999}
	}
	pause, e := wait{2 * time.Second}, recordVersion(1)
	p := arranged(single, []string{"swap", feature}, e, pause, deployment{Member: -1, Route: onBoth}, e, pause, e, pause,
		crowd{Keys: 1, Each: 20, Script: s}, pause, deployment{Member: 1, Route: onSecond}, deployment{Route: onBoth}, pause, e, pause)
	p.services[0].LetterTopic = !s.Filtered
	p.services = append(p.services, p.services[0])
	p.services[1].Name = "mail"
	return p
}

// noteRecovery notes when the last fault ends. On a server it then notes pulses, until stop is called.
func (w *world) noteRecovery() (stop func()) {
	at := max(w.now(), model.Time(w.keyArrives.Load()), model.Time(w.brokerReturns.Load()), model.Time(w.bucket.noDownloads.Load()))
	if d := w.down.Load(); d != nil {
		at = max(at, d.until)
	}
	w.note(func(h *model.History) { h.Recovered = at })
	if w.virtual {
		return func() {}
	}
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-done:
				return
			default:
			}
			await.Work(model.Pulse)
			for range 5 {
				w.count(`seambus_backfills`)
			}
			at := w.now()
			w.note(func(h *model.History) { h.Pulses = append(h.Pulses, at) })
		}
	}()
	return func() { close(done); <-ended }
}

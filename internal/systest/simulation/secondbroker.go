package simulation

import (
	"database/sql"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
)

// With the feature second-broker, the relays also publish the topic exports to a broker of its own. No group reads it.

type exported struct{ Key string }

func (exported) EventType() string      { return "exported" }
func (e exported) PartitionKey() string { return e.Key }

var exports = event.NewTopic("exports", exported{})

// OneOfTwoBrokersFails returns a plan for SQLite in which the second broker fails twice. In between, the process
// with the active relay stops, and another one crashes.
func OneOfTwoBrokersFails() *Plan {
	p := arranged(single, []string{"second-broker", "backlogs"},
		loseSecondBroker{}, shutDown{}, recordVersion(1), wait{time.Second}, kill{Member: 1}, wait{2 * leaseTTL}, loseSecondBroker{Member: 2})
	p.inFlight, p.services[0].Members = 8, 3
	return p
}

// exportBroker is a connection to the second broker. It discards the messages that it accepts.
type exportBroker struct {
	client

	down *atomic.Bool
}

func (b exportBroker) Publisher() message.Publisher { return b }

func (b exportBroker) Publish(_ string, msgs ...*message.Message) error {
	if !b.down.Load() {
		return nil
	}
	clock.Sleep(msgs[0].Context(), time.Second) // a timeout occupies a worker, until the relay cancels the call
	return transport.ErrUnreachable
}

// relayTransport returns the transport of a process's outbox.
func (p *process) relayTransport() transport.Transport {
	w := p.world
	if !w.plan.has("second-broker") {
		return p.connect(w.route)
	}
	t, err := route.New(map[string]transport.Transport{"first": p.connect(w.route), "second": exportBroker{client{p}, &w.exportsDown}},
		"first", map[string]route.Topic{exports.Name(): onSecond})
	w.ok("route", err)
	return t
}

// loseSecondBroker records more exports than fit into a relay's memory while their broker is down. Events for the first
// broker follow for several lease TTLs, so relays also try to hand over their keys.
type loseSecondBroker struct{ Member int }

func (s loseSecondBroker) run(w *world) {
	fact, box := model.BrokerOutage{Begin: w.now(), Within: time.Second}, w.process(s.Member).outbox
	w.exportsDown.Store(true)
	var backlog []event.Event
	for n := range 5 * w.plan.inFlight {
		backlog = append(backlog, exported{fmt.Sprint("k", n)})
	}
	w.ok("record exports", box.InTx(w.ctx, func(tx *sql.Tx) error { return box.Record(w.ctx, tx, exports, backlog...) }))
	before := len(w.facts().Writes)
	for n := range 16 {
		writes{Member: s.Member + n, List: []write{{topic: "orders", key: fmt.Sprint("k", n%4), records: true, advance: 1}}}.run(w)
		await.Work(fact.Within)
	}
	for _, x := range w.facts().Writes[before:] {
		fact.Others = append(fact.Others, x.Events[0].Name)
	}
	fact.End = w.now()
	w.exportsDown.Store(false)
	w.note(func(h *model.History) { h.BrokerOutages = append(h.BrokerOutages, fact) })
}

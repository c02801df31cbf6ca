package experiments

import (
	"fmt"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/outbox"
)

// brokerKind describes a broker by the duration of a call, and by whether one call can send many
// messages.
type brokerKind struct {
	name   string
	delay  time.Duration
	single bool
	few    int // rows for sides that send one message at a time; more would take minutes
}

func brokerKinds(size frame.Size) []brokerKind {
	few := frame.Of(size, 50, 200, 1000, 5000)
	kinds := []brokerKind{
		{"no-op broker", 0, false, frame.Of(size, 200, 5000, 20_000)},
		{"2 ms, batches", 2 * time.Millisecond, false, few},
		{"2 ms, single messages", 2 * time.Millisecond, true, few},
	}
	if size != frame.Long {
		return kinds
	}
	return append(kinds, brokerKind{"10 ms, batches", 10 * time.Millisecond, false, few / 4},
		brokerKind{"10 ms, single messages", 10 * time.Millisecond, true, few / 4})
}

func (k brokerKind) broker(rows int) *stand.Broker {
	return &stand.Broker{Ledger: stand.NewLedger(stand.Keys, rows), RoundTrip: k.delay, Single: k.single}
}

func drain() frame.Experiment {
	return frame.Experiment{
		Name:     "drain",
		Question: "How fast is an outbox emptied, depending on the duration of a broker call?",
		How: "The table has rows with 500 bytes of JSON and 1,000 keys, and is analysed before the clock starts. The " +
			"publish rate counts until the last publish. The marked rate counts until the relay has marked all rows " +
			"and stopped. The broker sleeps for the duration of a call, and checks that each event arrives once and " +
			"in order per key (not for River, which promises no order). \"batches\" means that a call takes the same " +
			"time for any number of messages. A side that sends one message at a time gets fewer rows. \"read and " +
			"mark\" is the upper limit: one connection reads and marks 1,000 rows of this project's table per " +
			"transaction and publishes nothing. Watermill marks no rows but stores an offset, and its table only " +
			"grows. River also marks its jobs as completed. If a call takes time, the forwarder's settings make no difference. " +
			"One forwarder sends one message at a time. A program that divides its keys among several tables, each with a forwarder, would multiply that rate.",
		Metric: frame.Rate, Log: true,
		Cases: func(size frame.Size) (cases []frame.Case) {
			for _, service := range frame.Of(size, bothServers, bothServers, []string{frame.Postgres}, bothServers) {
				for _, k := range brokerKinds(size) {
					cases = append(cases, drainCase(size, service, k))
				}
			}
			return cases
		},
	}
}

func drainCase(size frame.Size, service string, k brokerKind) frame.Case {
	rows := frame.Of(size, 200, 5000, 20_000)
	if k.single && k.delay > 2*time.Millisecond {
		rows /= 4
	}
	c := frame.Case{Needs: needs(service), Name: fmt.Sprintf("%s, %s", service, k.name)}
	side := func(name string, r run) { c.Sides = append(c.Sides, frame.Side{Name: name, Run: r}) }
	side("seambus", drainSeambus(service, k, rows))
	if k.delay > 0 { // the forwarder then waits for the broker, and its settings make no difference
		side("forwarder", drainForwarder(service, k, k.few, stand.Forwarder{}))
	} else {
		side("forwarder, best", drainForwarder(service, k, k.few, stand.Best(service)))
		side("seambus, retention 0", drainSeambus(service, k, rows, outbox.WithRetention(0)))
		side("limit: read and mark", readAndMark(service, rows, 1000))
	}
	if service == frame.Postgres && (k.single || size == frame.Long) { // River has no batches, so it is at its best against single messages
		side("river, best", drainRiver(service, k, rows, stand.BestRiver()))
	}
	return c
}

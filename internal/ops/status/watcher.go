package status

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/ops/fleet"
)

const (
	// Every is the usual time between two readings.
	Every = 15 * time.Second
	// patience is how long a database or a broker may take for its part of a reading.
	patience = 20 * time.Second
)

// Watcher reads facts, and remembers the last hour. Only one goroutine may call Look or Run. The other
// methods are safe for concurrent use.
type Watcher struct {
	services []fleet.Service
	comparer Comparer // may be nil
	// Only Look uses these two fields.
	marks    map[groupOf]*marks
	mostRows int64

	mu      sync.Mutex
	facts   []Facts // replaced by each reading, never changed
	last    *Report
	began   time.Time // of the reading that runs, or zero
	history history
	// Only Look changes compared.
	compared comparison
}

// NewWatcher returns a Watcher that has read nothing yet.
func NewWatcher(services []fleet.Service) *Watcher {
	w := &Watcher{services: services, marks: make(map[groupOf]*marks), mostRows: mostRows, history: make(history)}
	for i := range services {
		s := &services[i]
		w.facts = append(w.facts, Facts{
			Service: s.Name, Declared: s.Declared, Retired: s.Retired, Outboxes: make([]OutboxFacts, len(s.Outboxes)), Broker: BrokerFacts{Pending: s.Broker != nil},
			HasInbox: s.Inbox != nil,
		})
		if s.Broker != nil && s.Routes != nil {
			w.facts[i].Transports = func(topic string) []string { return s.Route(topic).Names() }
		}
	}
	return w
}

// Run calls Look until ctx ends.
func (w *Watcher) Run(ctx context.Context, every time.Duration) {
	for ctx.Err() == nil {
		w.Look(ctx)
		clock.Sleep(ctx, every)
	}
}

// Look reads all databases and brokers.
func (w *Watcher) Look(ctx context.Context) *Report {
	w.mu.Lock()
	w.began = time.Now()
	w.mu.Unlock()
	var wg sync.WaitGroup
	var compared comparison
	wg.Go(func() { compared = w.compareServices(ctx) })
	facts := w.readTables(ctx, true)
	for i := range facts {
		wg.Go(func() { facts[i].Broker = w.askBroker(ctx, &w.services[i], &facts[i], facts) })
	}
	wg.Wait()
	w.readAges(ctx, facts)
	w.readBusiestKeys(ctx, facts, Judge(facts, time.Now()))
	r := compared.addTo(Judge(facts, time.Now()))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.facts, w.last, w.began = facts, r, time.Time{}
	w.compared = compared
	w.history.add(r, time.Now())
	return r
}

// Last returns the latest result of Look, or nil. The caller must not change it.
func (w *Watcher) Last() *Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.hangs() {
		return nil
	}
	return w.last
}

// hangs reports whether a reading ignores its deadlines. Old answers then count no longer.
func (w *Watcher) hangs() bool { return !w.began.IsZero() && time.Since(w.began) > 4*patience }

// Glance is a fast Look. For brokers, and for databases that have failed, it uses the latest reading.
func (w *Watcher) Glance(ctx context.Context) *Report {
	w.mu.Lock()
	compared := w.compared
	w.mu.Unlock()
	return compared.addTo(Judge(w.readTables(ctx, false), time.Now()))
}

func (w *Watcher) readTables(ctx context.Context, failedToo bool) []Facts {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	w.mu.Lock()
	facts, hangs := slices.Clone(w.facts), w.hangs()
	w.mu.Unlock()
	var wg sync.WaitGroup
	servers := pings{enabled: len(facts) > 1}
	for i := range facts {
		s, f := &w.services[i], &facts[i]
		if hangs {
			f.Broker = BrokerFacts{Pending: true}
		}
		f.Outboxes = slices.Clone(f.Outboxes)
		for j, source := range s.Outboxes {
			if box := &f.Outboxes[j]; box.Err == nil || failedToo {
				*box = OutboxFacts{Name: source.At.Name, Topics: slices.Clone(box.Topics)}
				wg.Go(func() {
					if box.Err = servers.silent(ctx, &source.At); box.Err == nil {
						box.Err = box.read(ctx, source)
					}
				})
			}
		}
		if s.Inbox != nil && (f.InboxErr == nil || failedToo) {
			wg.Go(func() { f.InboxErr = f.readInbox(ctx, s, &servers) })
		}
	}
	wg.Wait()
	return facts
}

package status

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

const (
	// Every is the usual time between two readings.
	Every = 15 * time.Second
	// patience is how long a database or a broker may take for its part of a reading.
	patience = 20 * time.Second
)

// Service says where the facts about a program are. Functions return its tables, because a database
// may be down at first.
type Service struct {
	Name              string
	Declared, Retired []transport.Subscription
	Outboxes          []OutboxSource
	Inbox             func(context.Context) (*inbox.Inbox, error) // may be nil
	Broker            transport.Inspector                         // may be nil
}

// OutboxSource is an outbox of a [Service].
type OutboxSource struct {
	Name string
	Open func(context.Context) (*outbox.Operator, error)
}

// Connector may be implemented by a service's broker. Each reading calls Connect before Inspect.
type Connector interface {
	// Connect checks the connection, and returns the subscriptions that the broker can list.
	Connect(ctx context.Context) ([]transport.Subscription, error)
}

// Named may be implemented by a service's broker.
type Named interface {
	// Name tells the broker from those of other services, as in package verify. It may be empty.
	Name() string
}

func (s *Service) brokerName() string {
	if b, ok := s.Broker.(Named); ok {
		return b.Name()
	}
	return ""
}

// Hider may be implemented by a service's broker that is not a [transport.Transport].
type Hider interface {
	// Opaque returns the result of [Opaque] for the broker's transport.
	Opaque(topic string) bool
}

// Opaque reports whether t keeps the messages of a topic, but does not show them.
func Opaque(t transport.Transport, topic string) bool {
	of := broker.Of(t).For(topic)
	return !of.Can(broker.Peek) && of.Capabilities().Durable
}

func (s *Service) opaque(topic string) bool {
	switch b := s.Broker.(type) {
	case Hider:
		return b.Opaque(topic)
	case transport.Transport:
		return Opaque(b, topic)
	}
	return false
}

// Delayer may be implemented by a service's broker that is not a [transport.Transport].
type Delayer interface {
	// LagDelay returns the result of [LagDelay] for the broker's transport.
	LagDelay(topic string) time.Duration
}

// LagDelay returns how old the lag may be that t tells for a topic.
func LagDelay(t transport.Transport, topic string) time.Duration {
	return broker.Of(t).For(topic).Capabilities().LagDelay
}

func (s *Service) lagDelay(topic string) time.Duration {
	switch b := s.Broker.(type) {
	case Delayer:
		return b.LagDelay(topic)
	case transport.Transport:
		return LagDelay(b, topic)
	}
	return 0
}

// Watcher reads facts, and remembers the last hour. Only one goroutine may call Look or Run. The other
// methods are safe for concurrent use.
type Watcher struct {
	services []Service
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
func NewWatcher(services []Service) *Watcher {
	w := &Watcher{services: services, marks: make(map[groupOf]*marks), mostRows: mostRows, history: make(history)}
	for i := range services {
		s := &services[i]
		w.facts = append(w.facts, Facts{
			Service: s.Name, Declared: s.Declared, Retired: s.Retired, Outboxes: make([]OutboxFacts, len(s.Outboxes)), Broker: BrokerFacts{Pending: s.Broker != nil},
			HasInbox: s.Inbox != nil,
		})
		if r := s.router(); r != nil {
			w.facts[i].Transports = r.Transports
		}
	}
	return w
}

// Run calls Look until ctx ends.
func (w *Watcher) Run(ctx context.Context, every time.Duration) {
	for ctx.Err() == nil {
		w.Look(ctx)
		select {
		case <-ctx.Done():
		case <-time.After(every):
		}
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
		wg.Go(func() { facts[i].Broker = askBroker(ctx, &w.services[i], &facts[i]) })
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
	for i := range facts {
		s, f := &w.services[i], &facts[i]
		if hangs {
			f.Broker = BrokerFacts{Pending: true}
		}
		f.Outboxes = slices.Clone(f.Outboxes)
		for j, source := range s.Outboxes {
			if box := &f.Outboxes[j]; box.Err == nil || failedToo {
				*box = OutboxFacts{Name: source.Name, Topics: slices.Clone(box.Topics)}
				wg.Go(func() { box.Err = box.read(ctx, source) })
			}
		}
		if s.Inbox != nil && (f.InboxErr == nil || failedToo) {
			wg.Go(func() { f.InboxErr = f.readInbox(ctx, s) })
		}
	}
	wg.Wait()
	return facts
}

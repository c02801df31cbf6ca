package consume

import (
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/flow/standby"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// A process knows things about a subscription that no table and no broker shows. A [Monitor] collects
// them, the inbox stores them as a [Member], and package status judges them. Databases contain the types
// of this file as JSON, so their names must not change.

// Member is what one process reports about a subscription.
type Member struct {
	// Host has the host's name and the id of the process. Version is that of Seambus.
	Host    string    `json:"host"`
	Version string    `json:"version"`
	Started time.Time `json:"started"`

	Timeout      time.Duration `json:"timeout"` // zero means no limit
	Concurrency  int           `json:"concurrency"`
	Attempts     int           `json:"attempts"`
	LongestDelay time.Duration `json:"longest_delay"`
	RateLimit    float64       `json:"rate_limit,omitempty"`

	Calls Calls `json:"calls,omitzero"`
	// Outage is set while the process only fails, whatever error has caused this.
	Outage *Trouble `json:"outage,omitempty"`
	// Watchers is set if the latest event has not reached a watcher, because of a panic or its payload, or
	// if the watchers may have missed events and the program was not notified.
	Watchers *Trouble `json:"watchers,omitempty"`
	// Unencrypted lists the producers that have recently sent unencrypted events on an encrypted topic.
	Unencrypted []string `json:"unencrypted,omitempty"`
}

// Healthy reports whether m has nothing to tell but its settings.
func (m *Member) Healthy() bool {
	return m.Calls.Slow == 0 && m.Outage == nil && m.Watchers == nil && len(m.Unencrypted) == 0
}

// Trouble is a series of failures.
type Trouble struct {
	Since time.Time `json:"since"`
	Last  time.Time `json:"last"`
	// Unavailable is true if the handler has said that a system is unavailable.
	Unavailable bool `json:"unavailable,omitempty"`
	// Gap is true if watchers may have missed events and no OnMissed function has recovered from it.
	Gap bool `json:"gap,omitempty"`
	// Example is the latest failure. It is zero if the event was erased.
	Example Example `json:"example,omitzero"`
}

// Example names an event, and has its error if it has failed.
type Example struct {
	Source string `json:"source"`
	ID     string `json:"id"`
	Key    string `json:"key,omitempty"`
	// Error has at most [errtext.MaxBytes]. It hides what may quote an encrypted event.
	Error string `json:"error,omitempty"`
}

// ExampleOf returns the example for an event. err may be nil.
func ExampleOf(env *event.Envelope, err error) Example {
	return Example{Source: env.Source, ID: env.ID, Key: metadata.KeyText(env.PartitionKey), Error: errtext.Clean(err)}
}

// Is reports whether both name the same event.
func (e Example) Is(other Example) bool { return e.Source == other.Source && e.ID == other.ID }

// Snapshot is what a subscription does now in this process.
type Snapshot struct {
	Member Member
	// Failing are the events that wait on the broker. More is true if further ones fail, or are not
	// tried during an outage.
	Failing []Failing
	More    bool
	// Renews is true if the process writes one of its reports regularly, also while it is healthy. Renewed
	// is true in that report.
	Renews, Renewed bool
	// Queued is true if a renewal waits for the handlers, as on SQLite. A late one is then not named.
	Queued bool
	// Lags is set in that report too. It has each subscription with [Reporter.Local], as topic/group.
	Lags map[string]Lag
}

// Lag is the backlog of a subscription on a broker that only its process can ask.
type Lag struct {
	Events int64         `json:"events"`
	Oldest time.Duration `json:"oldest"`
}

// Healthy reports whether s has nothing to tell but the settings.
func (s *Snapshot) Healthy() bool { return len(s.Failing) == 0 && s.Member.Healthy() }

// Reporter is a subscription whose state the inbox stores.
type Reporter struct {
	*Monitor

	Topic, Group string
	Snapshot     func() Snapshot
	// Local is the broker if it runs in this process, and otherwise nil.
	Local transport.Inspector
	// Standby is set by the inbox while it is without its database.
	Standby *standby.Signal
}

// Monitor follows the calls and failures of one subscription in one process. A quick call that succeeds
// takes no lock. It is safe for concurrent use.
type Monitor struct {
	Running     Running
	Retrying    Retrying
	Unencrypted Unencrypted

	changed chan struct{}

	mu       sync.Mutex
	latest   Trouble  // the latest failure of a delivery
	watchers *Trouble // nil while they work
	gap      Trouble  // the latest gap of the watchers
	broker   *Trouble // nil while the subscriber can receive
}

// NewMonitor returns a monitor that has seen nothing.
func NewMonitor() *Monitor {
	m := &Monitor{changed: make(chan struct{}, 1)}
	m.Running.changed = m.Wake
	return m
}

// Changed has an element after something has happened that may be worth a report.
func (m *Monitor) Changed() <-chan struct{} { return m.changed }

// Wake gives [Monitor.Changed] its element.
func (m *Monitor) Wake() {
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

// Failed notes a delivery that has ended with an error of any kind.
func (m *Monitor) Failed(e Example, unavailable bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latest = Trouble{Last: time.Now(), Unavailable: unavailable, Example: e}
	m.Wake()
}

// SetBrokerStall notes why the subscription gets nothing from its broker. A nil err ends the stall.
func (m *Monitor) SetBrokerStall(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		m.broker = nil
		return
	}
	if m.broker == nil {
		m.broker = &Trouble{Since: time.Now()}
	}
	m.broker.Last, m.broker.Example.Error = time.Now(), errtext.Clean(err)
	m.Wake()
}

// watchersShown is how long a failure of watchers is reported if no later event shows that they work.
const watchersShown = 10 * time.Minute

// WatchersFailed notes that an event has not reached all its watchers.
func (m *Monitor) WatchersFailed(e Example) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	t := &Trouble{Since: now, Last: now, Example: e}
	if m.watchers != nil {
		t.Since = m.watchers.Since
	}
	m.watchers = t
	m.Wake()
}

// WatchersWorked notes that the watchers which have failed work again.
func (m *Monitor) WatchersWorked() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers = nil
}

// WatchersMissed records a gap that the program was not notified of. Later events do not repair a gap,
// so it is reported for watchersShown regardless of them.
func (m *Monitor) WatchersMissed(cause string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.hasGap() {
		m.gap = Trouble{Since: time.Now(), Gap: true}
	}
	m.gap.Last, m.gap.Example.Error = time.Now(), cause
	m.Wake()
}

func (m *Monitor) hasGap() bool { return m.gap.Gap && time.Since(m.gap.Last) <= watchersShown }

// GapRemedy tells an operator what to do after a gap of the watchers.
const GapRemedy = "Restart the process if it caches their data, and pass bus.OnMissed to bus.Watch so that it recovers by itself."

// Gap returns an error while a gap of the watchers is reported.
func (m *Monitor) Gap() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.hasGap() {
		return nil
	}
	return fmt.Errorf("watchers may have missed events since %s: %s. %s", m.gap.Since.UTC().Format(time.RFC3339), m.gap.Example.Error, GapRemedy)
}

// Erased drops the errors of an event that an operator has erased.
func (m *Monitor) Erased(e Example) {
	m.Retrying.Forget(e.Source, e.ID)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range []*Trouble{&m.latest, m.watchers} {
		if t != nil && t.Example.Is(e) {
			t.Example = Example{}
		}
	}
}

// Snapshot returns what m has seen. member has the settings. outageSince is zero unless the subscription
// only fails. If singles is true, it tries only single events.
func (m *Monitor) Snapshot(member Member, outageSince time.Time, singles bool) Snapshot {
	s := Snapshot{Member: member}
	s.Member.Host, s.Member.Calls = node(), m.Running.Calls()
	s.Member.Unencrypted = m.Unencrypted.Sources()
	s.Failing, s.More = m.Retrying.events(singles, m.Running.has)
	m.mu.Lock()
	defer m.mu.Unlock()
	if latest := m.latest; !outageSince.IsZero() && !latest.Last.Before(outageSince) {
		latest.Since = outageSince
		s.Member.Outage = &latest
	} else if m.broker != nil {
		s.Member.Outage = new(*m.broker)
	}
	if m.watchers != nil && time.Since(m.watchers.Last) > watchersShown {
		m.watchers = nil
	}
	if m.watchers != nil {
		s.Member.Watchers = new(*m.watchers)
	} else if m.hasGap() {
		s.Member.Watchers = new(m.gap)
	}
	return s
}

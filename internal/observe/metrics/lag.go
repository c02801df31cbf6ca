package metrics

import (
	"context"
	"sync"

	"go.opentelemetry.io/otel/attribute"
)

// Lag is the number of events of a topic that a group has not finished.
type Lag struct {
	Topic, Group string
	Events       int64
	Unknown      bool // the broker has not reported the number
	Paused       bool
	Outage       bool
	Overdue      int64 // calls
}

// lags calls read each time metrics are collected. Its callback stays registered, because
// unregistering it would wait for all callbacks of the provider.
type lags struct {
	mu   sync.Mutex
	read func() []Lag // nil if the lag is unknown
}

// ShowLag sets the function that reports the lag; nil removes it. If the previous function is
// running, ShowLag waits until it returns.
func (b *Bus) ShowLag(read func() []Lag) {
	b.lags.mu.Lock()
	defer b.lags.mu.Unlock()
	b.lags.read = read
}

func (l *lags) show(_ context.Context, show showFunc) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.read == nil {
		return
	}
	for _, lag := range l.read() {
		topic, group := attribute.String(LabelTopic, lag.Topic), attribute.String(LabelGroup, lag.Group)
		if !lag.Unknown {
			show(BusLag, float64(lag.Events), topic, group)
		}
		show(BusOutage, one(lag.Outage), topic, group)
		show(BusOverdue, float64(lag.Overdue), topic, group)
		show(BusPaused, one(lag.Paused), topic, group)
	}
}

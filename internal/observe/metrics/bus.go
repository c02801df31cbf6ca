package metrics

import (
	"context"
	"maps"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Bus holds the metrics of a bus.
type Bus struct {
	events, dead metric.Int64Counter
	inFlight     metric.Int64UpDownCounter
	handlerTime  metric.Float64Histogram
	handledTime  metric.Float64Histogram
	lags         lags
}

// NewBus creates the metrics of a bus.
func NewBus(p metric.MeterProvider) (*Bus, error) {
	m := newMaker(p)
	unit, help := described(BusInFlight)
	inFlight, err := m.meter.Int64UpDownCounter(BusInFlight, unit, help)
	m.note(err)
	b := &Bus{
		events: m.counter(BusEvents), dead: m.counter(BusDeadLetters), inFlight: inFlight,
		handlerTime: m.histogram(BusHandlerTime), handledTime: m.histogram(BusHandledTime),
	}
	if _, err := m.observe(b.lags.show, BusLag, BusPaused, BusOutage, BusOverdue); err != nil {
		return nil, err
	}
	return b, nil
}

// Subscription measures the deliveries of one topic to one group. It creates all label sets in
// advance, so measuring an event allocates no memory.
type Subscription struct {
	bus      *Bus
	inFlight []metric.AddOption
	types    map[string]*labels
	unknown  *labels
	outcomes []string
	classes  []string
}

// labels holds the label sets of one event type.
type labels struct {
	outcomes          map[string][]metric.AddOption
	classes           map[string][]metric.AddOption
	handled           []metric.RecordOption
	succeeded, failed []metric.RecordOption
}

// Subscription returns the metrics for deliveries of topic to group. An event type that is not in
// types counts as [Unknown]. An outcome or class that is not listed counts as [Other]. So messages
// cannot create new time series.
func (b *Bus) Subscription(topic, group string, types, outcomes, classes []string) *Subscription {
	base := []attribute.KeyValue{attribute.String(LabelTopic, topic), attribute.String(LabelGroup, group)}
	s := &Subscription{
		bus: b, inFlight: []metric.AddOption{option(base)}, types: make(map[string]*labels, len(types)),
		outcomes: append(slices.Clip(outcomes), Other), classes: append(slices.Clip(classes), Other),
	}
	for _, t := range types {
		s.types[t] = s.labels(base, t)
	}
	s.unknown = s.labels(base, Unknown)
	s.begin()
	return s
}

// begin adds zero to every counter that alerts use. Prometheus sees no increase in a series whose
// first value is 1, so the first dead letter would otherwise raise no alert.
func (s *Subscription) begin() {
	ctx := context.Background()
	for _, l := range append(slices.Collect(maps.Values(s.types)), s.unknown) {
		for _, o := range l.outcomes {
			s.bus.events.Add(ctx, 0, o...)
		}
		for _, o := range l.classes {
			s.bus.dead.Add(ctx, 0, o...)
		}
	}
}

func option(attrs []attribute.KeyValue) metric.MeasurementOption {
	return metric.WithAttributeSet(attribute.NewSet(attrs...))
}

func (s *Subscription) labels(base []attribute.KeyValue, eventType string) *labels {
	base = append(slices.Clip(base), attribute.String(LabelType, eventType))
	with := func(label, value string) metric.MeasurementOption {
		return option(append(slices.Clip(base), attribute.String(label, value)))
	}
	l := &labels{
		outcomes: make(map[string][]metric.AddOption, len(s.outcomes)), classes: make(map[string][]metric.AddOption, len(s.classes)),
		handled:   []metric.RecordOption{option(base)},
		succeeded: []metric.RecordOption{with(LabelOutcome, "ok")}, failed: []metric.RecordOption{with(LabelOutcome, "error")},
	}
	for _, v := range s.outcomes {
		l.outcomes[v] = []metric.AddOption{with(LabelOutcome, v)}
	}
	for _, v := range s.classes {
		l.classes[v] = []metric.AddOption{with(LabelClass, v)}
	}
	return l
}

func (s *Subscription) of(eventType string) *labels {
	if l, ok := s.types[eventType]; ok {
		return l
	}
	return s.unknown
}

func pick(from map[string][]metric.AddOption, value string) []metric.AddOption {
	if o, ok := from[value]; ok {
		return o
	}
	return from[Other]
}

// Taken adds n to the number of deliveries that this process is working on. n may be negative.
func (s *Subscription) Taken(ctx context.Context, n int64) { s.bus.inFlight.Add(ctx, n, s.inFlight...) }

// Delivered counts a delivery by its outcome.
func (s *Subscription) Delivered(ctx context.Context, eventType, outcome string) {
	s.bus.events.Add(ctx, 1, pick(s.of(eventType).outcomes, outcome)...)
}

// Dead counts an event that became a dead letter.
func (s *Subscription) Dead(ctx context.Context, eventType, class string) {
	s.bus.dead.Add(ctx, 1, pick(s.of(eventType).classes, class)...)
}

// Called records that a handler call took d, and whether it succeeded.
func (s *Subscription) Called(ctx context.Context, eventType string, d time.Duration, ok bool) {
	l := s.of(eventType)
	if ok {
		s.bus.handlerTime.Record(ctx, d.Seconds(), l.succeeded...)
		return
	}
	s.bus.handlerTime.Record(ctx, d.Seconds(), l.failed...)
}

// Handled records that an event was handled at time d after it was recorded.
func (s *Subscription) Handled(ctx context.Context, eventType string, d time.Duration) {
	s.bus.handledTime.Record(ctx, d.Seconds(), s.of(eventType).handled...)
}

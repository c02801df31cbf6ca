package metrics

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Status is the judgement of health.
type Status struct {
	Level    int
	Groups   map[Place]GroupState
	Problems map[Problem]bool
}

// Place has the labels of an outbox or a group. Those that do not apply are empty.
type Place struct{ Service, Outbox, Topic, Group string }

// GroupState has the figures of a group. Negative ones are unknown.
type GroupState struct {
	Lag     int64
	Oldest  time.Duration
	Members int
}

// Problem is a kind of problem at a place.
type Problem struct {
	Place
	Kind string
}

// ObserveStatus reports the result of read, unless it is nil. Unknown figures are absent.
func ObserveStatus(p metric.MeterProvider, read func() *Status) (metric.Registration, error) {
	labels := func(at Place, more ...attribute.KeyValue) []attribute.KeyValue {
		return append(more, attribute.String(LabelService, at.Service), attribute.String(LabelTopic, at.Topic), attribute.String(LabelGroup, at.Group))
	}
	return newMaker(p).observe(func(_ context.Context, show showFunc) {
		s := read()
		if s == nil {
			return
		}
		show(StatusLevel, float64(s.Level))
		for at, g := range s.Groups {
			for name, value := range map[string]float64{GroupLag: float64(g.Lag), GroupOldest: g.Oldest.Seconds(), GroupMembers: float64(g.Members)} {
				if value >= 0 {
					show(name, value, labels(at)...)
				}
			}
		}
		for p := range s.Problems {
			show(StatusProblem, 1, labels(p.Place, attribute.String(LabelOutbox, p.Outbox), attribute.String(LabelProblem, p.Kind))...)
		}
	}, StatusLevel, StatusProblem, GroupLag, GroupOldest, GroupMembers)
}

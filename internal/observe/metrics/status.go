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
	Failing  map[Problem]Failing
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

// Failing describes the events of the problem "failing" or "dead".
type Failing struct {
	Events int
	Since  time.Time
	Level  string
	// Error is the title of the largest cause only, so a problem has one series. A title is short, and
	// lacks numbers, quoted values, addresses, and the texts of encrypted events.
	Error string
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
		for p, f := range s.Failing {
			kind := attribute.String(LabelProblem, p.Kind)
			show(GroupFailing, float64(f.Events), labels(p.Place, kind, attribute.String(LabelLevel, f.Level), attribute.String(LabelError, f.Error))...)
			show(GroupFailingSince, float64(f.Since.Unix()), labels(p.Place, kind)...)
		}
	}, StatusLevel, StatusProblem, GroupLag, GroupOldest, GroupMembers, GroupFailing, GroupFailingSince)
}

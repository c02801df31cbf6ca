package metrics

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Relayed holds the counts of an outbox since its process started.
type Relayed struct {
	Recorded, Published, Accepted, Retried, Refused, LostMarks, InFlight, Leases int64
	Paused                                                                       bool
}

// Outbox holds the metrics of an outbox in one process. A nil Outbox measures nothing.
type Outbox struct {
	publishTime metric.Float64Histogram
	label       []metric.RecordOption
}

// NewOutbox creates the metrics of the outbox called name. It calls counts each time metrics are
// collected.
func NewOutbox(p metric.MeterProvider, name string, counts func() Relayed) (*Outbox, error) {
	m, label := newMaker(p), attribute.String(LabelOutbox, name)
	o := &Outbox{publishTime: m.histogram(OutboxPublishTime), label: []metric.RecordOption{metric.WithAttributeSet(attribute.NewSet(label))}}
	_, err := m.observe(func(_ context.Context, show showFunc) {
		c := counts()
		show(OutboxRecorded, float64(c.Recorded), label)
		show(OutboxPublished, float64(c.Published), label)
		show(OutboxAttempts, float64(c.Accepted), label, attribute.String(LabelOutcome, "accepted"))
		show(OutboxAttempts, float64(c.Retried), label, attribute.String(LabelOutcome, "retried"))
		show(OutboxAttempts, float64(c.Refused), label, attribute.String(LabelOutcome, "refused"))
		show(OutboxLostMarks, float64(c.LostMarks), label)
		show(OutboxInFlight, float64(c.InFlight), label)
		show(OutboxLeases, float64(c.Leases), label)
		show(OutboxPaused, one(c.Paused), label)
	}, OutboxRecorded, OutboxPublished, OutboxAttempts, OutboxLostMarks, OutboxInFlight, OutboxPaused, OutboxLeases)
	if err != nil {
		return nil, err
	}
	return o, nil
}

// Accepted records that the broker accepted an event at time d after it was recorded.
func (o *Outbox) Accepted(ctx context.Context, d time.Duration) {
	if o != nil {
		o.publishTime.Record(ctx, d.Seconds(), o.label...)
	}
}

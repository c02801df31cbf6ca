package metrics

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Verified is what a comparison has found for a group.
type Verified struct{ Missing, Orphans int64 }

// ObserveVerify reports the latest comparison of outboxes and inboxes.
func ObserveVerify(p metric.MeterProvider, last func() (groups map[GroupID]Verified, certain bool)) error {
	_, err := newMaker(p).observe(func(_ context.Context, show showFunc) {
		groups, certain := last()
		show(VerifyUnknown, one(!certain))
		for id, v := range groups {
			topic, group := attribute.String(LabelTopic, id.Topic), attribute.String(LabelGroup, id.Group)
			show(VerifyMissing, float64(v.Missing), topic, group)
			show(VerifyOrphans, float64(v.Orphans), topic, group)
		}
	}, VerifyMissing, VerifyOrphans, VerifyUnknown)
	return err
}

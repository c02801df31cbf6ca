package outbox

import (
	"context"
	"fmt"

	"go.opentelemetry.io/otel/metric"

	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Observe reports the number and age of the outbox's rows as metrics on p, until stop is called.
// docs/tables/metrics.md lists the names. Observe needs no running relay; one process per outbox is
// enough, for example `seambus metrics --listen`. It uses the name and logger from [WithName] and
// [WithLogger].
//
// Observe reads the database when p collects, at most every 5 seconds and for at most 4 seconds. If
// the database does not answer, Observe logs the error, sets seambus_outbox_reader_up to 0 and
// leaves out the other gauges. stop waits for a query that is running.
func (op *Operator) Observe(p metric.MeterProvider) (stop func() error, err error) {
	reader := metrics.NewReader(metrics.DefaultEvery, func(ctx context.Context) (metrics.Unpublished, error) {
		s, err := op.Status(ctx)
		if err != nil {
			op.cfg.log.WarnContext(ctx, "outbox could not be observed", "outbox", op.cfg.label(), "error", errtext.Clean(err))
		}
		return metrics.Unpublished{Pending: s.Pending, Held: s.Held, Failed: s.Failed, Oldest: s.Oldest}, err
	})
	reg, err := metrics.ObserveOutbox(p, op.cfg.label(), reader.Read)
	if err != nil {
		return nil, fmt.Errorf("outbox: observe: %w", err)
	}
	return func() error {
		defer reader.Wait()
		return reg.Unregister()
	}, nil
}

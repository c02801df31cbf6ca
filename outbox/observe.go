package outbox

import (
	"context"
	"fmt"

	"go.opentelemetry.io/otel/metric"

	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Observe exports the number and age of the outbox's rows as metrics on p until stop is called. The
// metrics are listed in docs/tables/metrics.md. Observe does not need a running relay, and one
// process per outbox is enough, for example `seambus metrics --listen`. It uses the name and logger
// from [WithName] and [WithLogger].
//
// The database is queried when p collects, at most every 5 seconds and with a 4-second timeout. If
// the query fails, Observe logs the error, sets seambus_outbox_reader_up to 0 and omits the other
// gauges. stop waits for a running query.
func (op *Operator) Observe(p metric.MeterProvider) (stop func() error, err error) {
	reader := metrics.NewReader(metrics.DefaultEvery, func(ctx context.Context) (metrics.Unpublished, error) {
		s, err := op.Status(ctx)
		if err != nil {
			op.cfg.log.WarnContext(ctx, "failed to collect outbox metrics", "outbox", op.cfg.label(), "error", errtext.Clean(err))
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

package experiments

import (
	"context"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// run does the work of one side once.
type run = func(ctx context.Context) (frame.Sample, error)

// onDatabase returns a run that uses a new, empty database and drops it afterwards.
func onDatabase(service string, do func(ctx context.Context, d *stand.Database) (frame.Sample, error)) run {
	return func(ctx context.Context) (frame.Sample, error) {
		d, err := stand.NewDatabase(ctx, service)
		if err != nil {
			return nil, err
		}
		defer d.Close()
		return do(ctx, d)
	}
}

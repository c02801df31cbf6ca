//go:build !earlier

package experiments

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/internal/testkit/growthtest"
)

const allCommands = "ms for all commands"

// shownCommands have a column of their own.
var shownCommands = []string{"verify --since", "swap status", "trace --key", "erase --id", "deadletter list --group", "outbox list --key"}

func operatorCommands() frame.Experiment {
	return frame.Experiment{
		Name:     "commands",
		Question: "Does a command about one event, key or page take longer if the tables are larger?",
		How: "The outbox and the inbox have as many events as the case says. So have the scheduled events, the stored events in all states, and the audits, up to " +
			"a million. Each command finds the same few events at both sizes. It runs in this process and on open connections, so the times " +
			"lack the start of `seambus`. \"All commands\" are those of `internal/testkit/growthtest`.",
		Needs:  []string{frame.Postgres},
		Metric: allCommands,
		Cases: func(size frame.Size) []frame.Case {
			small := &filledTables{events: frame.Of(size, 200, 5000, 10_000, 100_000)}
			large := &filledTables{events: frame.Of(size, 400, 50_000, 100_000, 10_000_000)}
			prepare := func(ctx context.Context) (undo func(), err error) {
				undo = func() { small.close(); large.close() }
				if err = small.fill(ctx); err == nil {
					err = large.fill(ctx)
				}
				if err != nil {
					undo()
					return nil, err
				}
				return undo, nil
			}
			return []frame.Case{{Name: fmt.Sprintf("PostgreSQL, %d and %d events", large.events, small.events), Prepare: prepare, Sides: []frame.Side{{Name: "large tables", Run: large.run}, {Name: "small tables", Run: small.run}}}}
		},
	}
}

// filledTables is one side of the experiment "commands".
type filledTables struct {
	events   int
	database *stand.Database
	service  *growthtest.Service
}

func (f *filledTables) fill(ctx context.Context) (err error) {
	if f.database, err = stand.NewDatabase(ctx, frame.Postgres); err != nil {
		return err
	}
	db, err := f.database.Open()
	if err != nil {
		return err
	}
	if err := growthtest.Fill(ctx, db, f.events); err != nil {
		return err
	}
	if f.service, err = growthtest.Open(db, f.events); err != nil {
		return err
	}
	_, err = f.run(ctx) // prepares the statements
	return err
}

func (f *filledTables) close() {
	if f.database != nil {
		f.database.Close()
	}
}

func (f *filledTables) run(ctx context.Context) (frame.Sample, error) {
	sample := make(frame.Sample)
	for _, c := range growthtest.Commands() {
		began := time.Now()
		if err := c.Run(ctx, f.service); err != nil {
			return nil, err
		}
		took := frame.Millis(time.Since(began))
		sample[allCommands] += took
		if slices.Contains(shownCommands, c.Name) {
			sample["ms for "+c.Name] = took
		}
	}
	return sample, nil
}

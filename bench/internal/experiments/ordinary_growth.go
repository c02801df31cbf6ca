package experiments

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// In this release each event makes each replica read.
const baseRelease, baseCommit = "v0.7.0", "c7204862"

func ordinaryGrowth() frame.Experiment {
	return frame.Experiment{
		Name:     "replicas",
		Question: "What does an event cost with 1, 3 and 10 replicas, at 100 events a second?",
		How: "The processes of \"ordinary-delay\", with `InTx`, `Handle`, default settings and one topic, in a database of their own. When they have " +
			"divided their work evenly, 30 producers place 3,360 orders as fast as they can, and 900 more follow at 300 a second. This opens the " +
			"connections and prepares their statements. Then 400 orders are measured, at random times and replicas, with a mean of 100 a second for " +
			"the whole service. All sides get the same times. The delay runs from the end of the commit until the handler is called.\n\n" +
			"Round trips are all those of all replicas, with polls and leases. \"With PostgreSQL\" is the processor time of the replicas and of all " +
			"processes of the server. Connections are counted at the end, so they include those that the first orders have opened. " +
			"\"" + baseRelease + "\" is the same program, built with Seambus of commit " + baseCommit + ". The cases with 1 and 3 replicas " +
			"have one round, which is enough for their counts, but not to compare their times.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Trips,
		Cases: func(size frame.Size) []frame.Case {
			side := func(name string, v service, n int) frame.Side {
				g := &growth{
					service: v, processes: frame.Of(size, min(n, 2), n, n),
					burst: frame.Of(size, 4, 360, 3360), brisk: frame.Of(size, 3, 900, 900), events: frame.Of(size, 10, 400, 400, 2000),
				}
				return frame.Side{Name: fmt.Sprint(name, ", ", n), Run: g.run}
			}
			sides := func(n int) []frame.Side {
				return []frame.Side{side("seambus", service{Topics: 1}, n), side("river", service{River: true}, n)}
			}
			base := service{Topics: 1, program: filepath.Join(os.TempDir(), baseRelease)} // each experiment has its own TMPDIR
			build := func(ctx context.Context) (func(), error) {
				return func() { _ = os.Remove(base.program) }, stand.BuildWith(ctx, baseCommit, base.program)
			}
			ten := sides(10)
			return []frame.Case{
				{Name: "1 replica", Once: true, Sides: sides(1)},
				{Name: "3 replicas", Once: true, Sides: sides(3)},
				{Name: "10 replicas", Prepare: build, Sides: []frame.Side{ten[0], side(baseRelease, base, 10), ten[1]}},
			}
		},
	}
}

// dividedEvenly is true when the shares of $1 replicas differ by at most one range, and one partition. One
// active relay may also have all ranges.
const dividedEvenly = `SELECT bool_and(even) FROM (
  SELECT (count(*) = $1 OR kind = 'ranges' AND count(*) = 1) AND max(n) - min(n) <= 1 AND bool_and(owner <> '') AS even FROM (
    SELECT 'ranges' AS kind, owner, count(*) AS n FROM seambus_outbox_leases GROUP BY owner UNION ALL
    SELECT 'partitions', owner, count(*) FROM seambus_log_positions GROUP BY owner
  ) shares GROUP BY kind
) kinds`

// growth is one side of the experiment "replicas".
type growth struct {
	service

	processes    int
	burst, brisk int // orders before the measurement: at the highest rate, and at 300 a second
	events       int
	round        uint64 // seeds the times and the replicas of the orders
}

func (g *growth) run(ctx context.Context) (frame.Sample, error) {
	d, err := stand.NewOwnDatabase(ctx)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	s, err := g.install(ctx, d)
	if err != nil {
		return nil, err
	}
	s.db.SetMaxIdleConns(1) // a new session for each question would cost the server time
	g.round++
	all, err := g.deploy(ctx, s, g.processes, dividedEvenly)
	if err == nil {
		err = g.warmUp(all)
	}
	if err != nil {
		return nil, errors.Join(err, all.stop())
	}
	sample, err := g.measure(ctx, s, all)
	s.path.stop = all.stop
	s.placed.Store(int64(g.burst + g.brisk + g.events))
	return sample, errors.Join(err, s.close(ctx))
}

func (g *growth) warmUp(all replicas) error {
	if err := all.sell(g.burst, 30); err != nil {
		return err
	}
	err := g.sellAtRandom(all, g.burst, g.brisk, 300)
	time.Sleep(150 * time.Millisecond) // for the last marks and positions
	return err
}

func (g *growth) measure(ctx context.Context, s *shop, all replicas) (frame.Sample, error) {
	serverBefore, serverErr := stand.ServerCPU(ctx, s.db)
	before, err := all.used()
	if err := errors.Join(serverErr, err); err != nil {
		return nil, err
	}
	first := g.burst + g.brisk
	if err := g.sellAtRandom(all, first, g.events, 100); err != nil {
		return nil, err
	}
	after, usedErr := all.used()
	serverAfter, serverErr := stand.ServerCPU(ctx, s.db)
	var open float64
	err = s.db.QueryRowContext(ctx, `SELECT count(*) - 1 FROM pg_stat_activity
WHERE datname = current_database() AND backend_type = 'client backend'`).Scan(&open)
	each := func(total int64) float64 { return float64(total) / float64(g.events) }
	sample := all.delays(first).With(frame.Sample{
		frame.Trips: each(after.Trips - before.Trips), frame.CPU: each((after.CPU - before.CPU).Microseconds()), "connections": open,
	})
	if serverBefore > 0 {
		sample[frame.PostgresCPU] = sample[frame.CPU] + each((serverAfter - serverBefore).Microseconds())
	}
	return sample, errors.Join(usedErr, serverErr, err)
}

// sellAtRandom places orders at random times and replicas, and waits until each has reached a handler.
// The replicas get all times in advance, so that this process sleeps while they work.
func (g *growth) sellAtRandom(all replicas, from, orders int, rate float64) error {
	random, due := rand.New(rand.NewPCG(g.round, 1)), time.Now()
	for n := from; n < from+orders; n++ {
		due = due.Add(time.Duration(random.ExpFloat64() / rate * float64(time.Second)))
		if err := all[random.IntN(len(all))].produce(call{n, due}); err != nil {
			return err
		}
	}
	time.Sleep(time.Until(due))
	_, err := all.await(from+orders, 1)
	return err
}

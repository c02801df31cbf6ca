package experiments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/transport/sqllog"
)

// ReplicaVariable makes this program one process of a service. Its value is the argument of [Replica].
const ReplicaVariable = "SEAMBUS_BENCH_REPLICA"

// replicaPool is the smallest pool that the manual advises for the transport sql.
const replicaPool = 6

// role says what a process does with orders.
type role struct {
	Handles bool `json:"handles"`
	Watches bool `json:"watches"`
}

// start runs a bus on the transport sql, and returns when it is ready.
func (r role) start(ctx context.Context, d *stand.Database, called func(placed)) (_ *bus.Bus, stop func() error, err error) {
	db, err := d.OpenAsService(ctx, replicaPool)
	if err != nil {
		return nil, nil, err
	}
	broker, err := sqllog.New(ctx, db, sqllog.WithMigrate())
	if err != nil {
		return nil, nil, err
	}
	b, _, err := newBus(db, broker, bus.WithSource("shop"))
	if err != nil {
		return nil, nil, errors.Join(err, broker.Close())
	}
	if r.Handles {
		bus.Handle(b, ordersTopic, "billing", func(_ context.Context, e placed) error { called(e); return nil })
	}
	if r.Watches {
		bus.Watch(b, ordersTopic, func(_ context.Context, e placed) { called(e) })
	}
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	select {
	case <-b.Ready():
		return b, func() error { return errors.Join(b.Shutdown(ctx), <-ended, broker.Close()) }, nil
	case err := <-ended:
		return nil, nil, errors.Join(errors.New("the bus has stopped"), err, broker.Close())
	}
}

// replicaPlan describes a process. If Service or Reader is set, Role has no effect.
type replicaPlan struct {
	Role    role     `json:"role"`
	Service *service `json:"service"`
	Reader  *reader  `json:"reader"`
	DSN     string   `json:"dsn"`

	program string // default: this one
}

func (p replicaPlan) start(ctx context.Context, link *stand.Link, called func(n int)) (path, error) {
	d := &stand.Database{Service: frame.Postgres, DSN: p.DSN, Link: link}
	if p.Reader != nil {
		return p.Reader.start(ctx, d, called)
	}
	if p.Service == nil {
		_, stop, err := p.Role.start(ctx, d, func(e placed) { called(e.N) })
		return path{stop: stop}, err
	}
	s := &shop{load: load{pool: defaultPool}, d: d, called: called}
	s.nameTables()
	return p.Service.start(ctx, s)
}

// call is the time at which the order N is due, was committed, or has reached a handler or watcher.
type call struct {
	N  int       `json:"n"`
	At time.Time `json:"at"`
}

// usage is what processes have used since their start.
type usage struct {
	Trips int64         `json:"trips"`
	CPU   time.Duration `json:"cpu"`
}

// journal is what a process has done.
type journal struct {
	Calls   []call  `json:"calls"`
	Commits []call  `json:"commits"`
	Used    usage   `json:"used"`
	PeakMiB float64 `json:"peak"` // of resident memory
}

// Replica runs one process of a service until its input ends. Each list of orders in the input starts
// a producer, which places them one after the other, when they are due. For an empty list, Replica
// waits for the producers, and answers with the new part of its journal.
func Replica(ctx context.Context, text string) error {
	var plan replicaPlan
	if err := json.Unmarshal([]byte(text), &plan); err != nil {
		return fmt.Errorf("%s: %w", ReplicaVariable, err)
	}
	var mu sync.Mutex
	var done journal
	note := func(list *[]call, n int) {
		now := time.Now()
		mu.Lock()
		defer mu.Unlock()
		*list = append(*list, call{n, now})
	}
	link := new(stand.Link)
	running, err := plan.start(ctx, link, func(n int) { note(&done.Calls, n) })
	if err != nil {
		return err
	}
	produce := func(orders []call) error {
		for _, due := range orders {
			time.Sleep(time.Until(due.At))
			if err := running.place(order(due.N)); err != nil {
				return err
			}
			note(&done.Commits, due.N)
		}
		return nil
	}
	var placing errgroup.Group
	for in := json.NewDecoder(os.Stdin); err == nil && in.More(); {
		var orders []call
		if err = in.Decode(&orders); err != nil {
			break
		}
		if len(orders) > 0 {
			placing.Go(func() error { return produce(orders) })
		} else if err = placing.Wait(); err == nil {
			mu.Lock()
			done.Used = usage{link.Trips(), frame.ProcessCPU()}
			done.PeakMiB, _ = frame.PeakMiB()
			err = json.NewEncoder(os.Stdout).Encode(done)
			done = journal{}
			mu.Unlock()
		}
	}
	return errors.Join(err, running.stop())
}

// replica is a process that runs [Replica].
type replica struct {
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  *json.Decoder
	done journal // all answers so far
}

type replicas []*replica

// startReplicas returns when n processes are ready. The caller must stop them, also after an error.
func startReplicas(ctx context.Context, p replicaPlan, n int) (all replicas, err error) {
	self, selfErr := os.Executable()
	plan, err := json.Marshal(p)
	if err := errors.Join(selfErr, err); err != nil {
		return nil, err
	}
	for range n {
		cmd := exec.CommandContext(ctx, cmp.Or(p.program, self)) //nolint:gosec // a build of this program
		cmd.Env, cmd.Stderr = append(os.Environ(), ReplicaVariable+"="+string(plan)), os.Stderr
		in, inErr := cmd.StdinPipe()
		out, outErr := cmd.StdoutPipe()
		if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
			return all, err
		}
		all = append(all, &replica{cmd: cmd, in: in, out: json.NewDecoder(out)})
	}
	return all, all.update()
}

// produce starts a producer for at least one order. It does not wait for the commits.
func (r *replica) produce(orders ...call) error { return json.NewEncoder(r.in).Encode(orders) }

// update waits for the producers of all processes, and reads their journals.
func (all replicas) update() error {
	for i, r := range all {
		var news journal
		_, err := fmt.Fprintln(r.in, "[]")
		if err == nil {
			err = r.out.Decode(&news)
		}
		if err != nil {
			return fmt.Errorf("process %d: %w", i, err)
		}
		r.done = journal{append(r.done.Calls, news.Calls...), append(r.done.Commits, news.Commits...), news.Used, news.PeakMiB}
	}
	return nil
}

// place lets one of the processes commit the order n. It does not wait for the commit.
func (all replicas) place(n int) error { return all[n%len(all)].produce(call{N: n}) }

// sell lets this number of producers place the first orders, and waits until each has reached a handler.
func (all replicas) sell(orders, producers int) error {
	for p := range min(orders, producers) {
		var own []call
		for n := p; n < orders; n += producers {
			own = append(own, call{N: n})
		}
		if err := all[p%len(all)].produce(own...); err != nil {
			return err
		}
	}
	_, err := all.await(orders, 1)
	return err
}

// delays returns the times from commit to handler, without the first orders. Call await before.
func (all replicas) delays(first int) frame.Sample {
	committed := make(map[int]time.Time)
	for _, r := range all {
		for _, c := range r.done.Commits {
			committed[c.N] = c.At
		}
	}
	var took []time.Duration
	for _, r := range all {
		for _, c := range r.done.Calls {
			if c.N >= first {
				took = append(took, c.At.Sub(committed[c.N]))
			}
		}
	}
	return frame.Percentiles(took)
}

// used returns the sum of all processes.
func (all replicas) used() (sum usage, err error) {
	err = all.update()
	for _, r := range all {
		sum.Trips += r.done.Used.Trips
		sum.CPU += r.done.Used.CPU
	}
	return sum, err
}

// calls returns the calls of all processes. It fails if a process got an order twice.
func (all replicas) calls() (calls []call, err error) {
	if err := all.update(); err != nil {
		return nil, err
	}
	for i, r := range all {
		own := r.done.Calls
		slices.SortFunc(own, func(a, b call) int { return a.N - b.N })
		if len(slices.CompactFunc(slices.Clone(own), func(a, b call) bool { return a.N == b.N })) != len(own) {
			return nil, fmt.Errorf("process %d got an order twice", i)
		}
		calls = append(calls, own...)
	}
	return calls, nil
}

// await returns the calls when each of the orders has reached exactly this number of processes.
func (all replicas) await(orders, processes int) ([]call, error) {
	for began := time.Now(); ; {
		time.Sleep(50 * time.Millisecond) // before the first question too, which must not delay the last order
		calls, err := all.calls()
		reached := make([]int, orders)
		for _, c := range calls {
			reached[c.N]++
		}
		wrong := slices.IndexFunc(reached, func(n int) bool { return n != processes })
		if err != nil || wrong < 0 {
			return calls, err
		}
		if time.Since(began) > time.Minute {
			return nil, fmt.Errorf("order %d has reached %d processes, want %d", wrong, reached[wrong], processes)
		}
	}
}

func (all replicas) stop() (err error) {
	for _, r := range all {
		err = errors.Join(err, r.in.Close())
	}
	for _, r := range all {
		err = errors.Join(err, r.cmd.Wait())
	}
	return err
}

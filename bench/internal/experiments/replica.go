package experiments

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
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

// replicaPlan describes a process. If Service is set, Role has no effect.
type replicaPlan struct {
	Role    role     `json:"role"`
	Service *service `json:"service"`
	DSN     string   `json:"dsn"`
}

func (p replicaPlan) start(ctx context.Context, called func(n int)) (path, error) {
	d := &stand.Database{Service: frame.Postgres, DSN: p.DSN}
	if p.Service == nil {
		_, stop, err := p.Role.start(ctx, d, func(e placed) { called(e.N) })
		return path{stop: stop}, err
	}
	s := &shop{load: load{pool: defaultPool}, d: d, called: called}
	s.nameTables()
	return p.Service.start(ctx, s)
}

// call is the time at which the order N was committed, or at which a handler or watcher got it.
type call struct {
	N  int       `json:"n"`
	At time.Time `json:"at"`
}

// journal is what a process has done so far.
type journal struct {
	Calls   []call `json:"calls"`
	Commits []call `json:"commits"`
}

// Replica runs one process of a service until its input ends. It places an order for each line with a
// number, and answers each other line with its journal.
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
	running, err := plan.start(ctx, func(n int) { note(&done.Calls, n) })
	if err != nil {
		return err
	}
	var placing errgroup.Group
	for lines := bufio.NewScanner(os.Stdin); err == nil && lines.Scan(); {
		if n, notNumber := strconv.Atoi(lines.Text()); notNumber == nil {
			placing.Go(func() error {
				defer note(&done.Commits, n)
				return running.place(order(n))
			})
		} else if err = placing.Wait(); err == nil {
			mu.Lock()
			err = json.NewEncoder(os.Stdout).Encode(done)
			mu.Unlock()
		}
	}
	return errors.Join(err, running.stop())
}

// replica is a process that runs [Replica].
type replica struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *json.Decoder
}

type replicas []replica

// startReplicas returns when n processes are ready. The caller must stop them, also after an error.
func startReplicas(ctx context.Context, p replicaPlan, n int) (all replicas, err error) {
	self, selfErr := os.Executable()
	plan, err := json.Marshal(p)
	if err := errors.Join(selfErr, err); err != nil {
		return nil, err
	}
	for range n {
		cmd := exec.CommandContext(ctx, self) //nolint:gosec // this very program
		cmd.Env, cmd.Stderr = append(os.Environ(), ReplicaVariable+"="+string(plan)), os.Stderr
		in, inErr := cmd.StdinPipe()
		out, outErr := cmd.StdoutPipe()
		if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
			return all, err
		}
		all = append(all, replica{cmd, in, json.NewDecoder(out)})
	}
	_, err = all.calls()
	return all, err
}

func (r replica) journal() (j journal, err error) {
	if _, err := fmt.Fprintln(r.in); err != nil {
		return j, err
	}
	err = r.out.Decode(&j)
	return j, err
}

// place lets one of the processes commit the order n. It does not wait for the commit.
func (all replicas) place(n int) error {
	_, err := fmt.Fprintln(all[n%len(all)].in, n)
	return err
}

// sell places the first orders, and waits until each has reached a handler.
func (all replicas) sell(orders int) error {
	for n := range orders {
		if err := all.place(n); err != nil {
			return err
		}
	}
	_, err := all.await(orders, 1)
	return err
}

// commits returns when each order was committed.
func (all replicas) commits() (map[int]time.Time, error) {
	at := make(map[int]time.Time)
	for i, r := range all {
		j, err := r.journal()
		if err != nil {
			return nil, fmt.Errorf("process %d: %w", i, err)
		}
		for _, c := range j.Commits {
			at[c.N] = c.At
		}
	}
	return at, nil
}

// calls returns the calls of all processes. It fails if a process got an order twice.
func (all replicas) calls() (calls []call, err error) {
	for i, r := range all {
		j, err := r.journal()
		if err != nil {
			return nil, fmt.Errorf("process %d: %w", i, err)
		}
		own := j.Calls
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

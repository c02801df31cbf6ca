// Package drill sends test orders through an outbox, a broker and an inbox, injects one failure,
// and then checks in the tables that the delivery guarantees held.
package drill

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// The available drills.
const (
	Rollback      = "rollback"       // every third order is rolled back after its event was recorded
	Outage        = "outage"         // the broker is unavailable for a while
	RelayCrash    = "relay-crash"    // the relay is killed between publish and mark
	ConsumerCrash = "consumer-crash" // the consumer is killed between commit and ack
	HandlerOutage = "handler-outage" // a dependency of the handler is down for a while
)

// Names returns the names of all drills.
func Names() []string { return []string{Rollback, Outage, RelayCrash, ConsumerCrash, HandlerOutage} }

const (
	keys     = 40
	writers  = 4
	crashes  = 3 // number of times that the relay is killed
	every    = 7 // the consumer is killed at every 7th event
	patience = 60 * time.Second
)

// Topic and Group are the names that a drill uses on a broker. Messages from earlier drills are
// ignored.
const (
	Topic = "seambus-drill"
	Group = "drill"
)

// Config describes a drill.
type Config struct {
	Name   string
	Orders int
	// For is the duration of the outage. It is divided by Scale.
	For   time.Duration
	Scale int
	// Transport is the broker of the drill. It must accept the topic [Topic] and the group [Group].
	// The caller closes it. Default: an in-process broker.
	Transport transport.Transport
	// Broker wraps the transport. Tests use it to make a drill fail.
	Broker func(transport.Transport) transport.Transport
}

// Result contains a drill's measurements. Outside and During are the latencies of the order
// transactions outside and during the outage. Broken lists the guarantees that did not hold.
type Result struct {
	Drill      string   `json:"drill"`
	Created    int64    `json:"created"`
	Recorded   int64    `json:"recorded"`
	Published  int64    `json:"published"`
	Duplicates int64    `json:"duplicates"`
	Effect     int64    `json:"effect"`
	Lost       int64    `json:"lost"`
	OutOfOrder int64    `json:"out_of_order"`
	Faults     int64    `json:"faults"`
	Outside    Times    `json:"order_times_outside,omitzero"`
	During     Times    `json:"order_times_during,omitzero"`
	Broken     []string `json:"broken"`
}

// Times summarizes the latency of placing an order, in milliseconds.
type Times struct {
	Orders int     `json:"orders"`
	P50    float64 `json:"p50_ms"`
	P99    float64 `json:"p99_ms"`
}

// String returns the result as text.
func (r *Result) String() string {
	s := fmt.Sprintf("%s: orders created %d · recorded %d · published after recovery %d · duplicates %d · consumer effect %d · lost %d · out of order %d",
		r.Drill, r.Created, r.Recorded, r.Published, r.Duplicates, r.Effect, r.Lost, r.OutOfOrder)
	if o, d := r.Outside, r.During; d.Orders > 0 && o.P50 > 0 && o.P99 > 0 {
		s += fmt.Sprintf("\n  time to place an order: p50 %.2f ms, p99 %.2f ms for %d orders before and after the outage; p50 %.2f ms (%.2f times), p99 %.2f ms (%.2f times) for %d orders during the outage",
			o.P50, o.P99, o.Orders, d.P50, d.P50/o.P50, d.P99, d.P99/o.P99, d.Orders)
	}
	if r.Drill == HandlerOutage {
		s += fmt.Sprintf("\n  %d calls failed during the outage", r.Faults)
	}
	return strings.Join(append([]string{s}, r.Broken...), "\n  BROKEN: ")
}

type placed struct {
	Run string `json:"run"`
	ID  string `json:"id"`
	Key string `json:"key"`
	N   int    `json:"n"`
}

func (placed) EventType() string      { return "drill.placed" }
func (p placed) EventID() string      { return p.Run + p.ID }
func (p placed) PartitionKey() string { return p.Key }

// path has all parts between an order and its effect.
type path struct {
	cfg    Config
	id     string // prefix of the event ids of this run; empty if the drill has its own broker
	tables *tables
	broker *broker
	box    *outbox.Outbox
	in     *inbox.Inbox
	bus    *bus.Bus
	topic  *event.Topic
	faults atomic.Int64
	back   atomic.Pointer[time.Time] // when the handler's outage ends
}

// Run runs a drill on db. The database must be empty, and nothing else may use it.
func Run(ctx context.Context, db *sql.DB, cfg Config) (*Result, error) {
	p, err := newPath(ctx, db, cfg)
	if err != nil {
		return nil, fmt.Errorf("drill %s: %w", cfg.Name, err)
	}
	r, err := p.run(ctx)
	if err = errors.Join(err, p.broker.Close()); err != nil {
		return nil, fmt.Errorf("drill %s: %w", cfg.Name, err)
	}
	return r, nil
}

func newPath(ctx context.Context, db *sql.DB, cfg Config) (p *path, err error) {
	cfg.Scale = max(cfg.Scale, 1)
	p = &path{cfg: cfg, topic: event.NewTopic(Topic, placed{})}
	if p.tables, err = openTables(ctx, db); err != nil {
		return nil, err
	}
	p.broker = newBroker(cfg.Transport)
	if p.broker.memory == nil {
		p.id = fmt.Sprintf("%08x-", rand.Uint32())
	}
	var t transport.Transport = p.broker
	if cfg.Broker != nil {
		t = cfg.Broker(t)
	}
	scaled := func(d, least time.Duration) time.Duration { return max(d/time.Duration(cfg.Scale), least) }
	p.box, err = outbox.New(db, t, outbox.WithLeaseTTL(scaled(10*time.Second, 500*time.Millisecond)),
		outbox.WithBackoff(scaled(500*time.Millisecond, 5*time.Millisecond), scaled(5*time.Minute, time.Second)),
		outbox.WithBatch(max(cfg.Orders/20, 1)))
	if err == nil {
		p.in, err = inbox.New(db)
	}
	if err == nil {
		p.bus, err = bus.New(p.broker.Transport, append(p.retryOptions(), bus.WithInbox(p.in))...)
	}
	if err != nil {
		return nil, err
	}
	bus.Handle(p.bus, p.topic, Group, func(ctx context.Context, e placed) error {
		if err := p.callSystem(); err != nil || e.Run != p.id {
			return err
		}
		return p.tables.effect(ctx, inbox.Tx(ctx), e.ID, e.Key, e.N)
	}, bus.WithMiddleware(p.consumer))
	return p, nil
}

// consumer is middleware outside the inbox's transaction. After the commit it acts as if the
// consumer had been killed, so the broker delivers the message again.
func (p *path) consumer(next message.HandlerFunc) message.HandlerFunc {
	var mu sync.Mutex
	seen := make(map[string]bool)
	n := 0
	return func(msg *message.Message) ([]*message.Message, error) {
		out, err := next(msg)
		if err != nil || p.cfg.Name != ConsumerCrash {
			return out, err
		}
		mu.Lock()
		again := seen[msg.UUID]
		seen[msg.UUID] = true
		if !again {
			n++
		}
		strike := !again && n%every == 1
		mu.Unlock()
		if strike && p.broker.lose(msg.UUID) {
			p.faults.Add(1)
			return nil, p.broker.gone()
		}
		return out, nil
	}
}

func (p *path) run(ctx context.Context) (r *Result, err error) {
	live, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	failed := make(chan error, 2)
	running.Go(func() { failed <- p.bus.Run(live) })
	running.Go(func() { failed <- p.relay(live) })
	defer func() {
		stop()
		running.Wait()
		err = errors.Join(err, <-failed, <-failed)
	}()
	select {
	case <-p.bus.Ready():
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	r = &Result{Drill: p.cfg.Name, Broken: []string{}}
	switch p.cfg.Name {
	case Outage:
		err = p.outage(ctx, r)
	case HandlerOutage:
		err = p.handlerOutage(ctx)
	default:
		_, err = p.orders(ctx, 0, p.cfg.Orders, 0)
	}
	if err != nil {
		return nil, err
	}
	if err := p.settle(ctx); err != nil {
		return nil, err
	}
	return r, p.judge(ctx, r)
}

// outage creates two thirds of the orders while the broker is unavailable, and the others before
// and after, at the same rate. So a busy machine slows both parts equally.
func (p *path) outage(ctx context.Context, r *Result) error {
	length := p.cfg.For / time.Duration(p.cfg.Scale)
	first := max(p.cfg.Orders/6, 1)
	last := p.cfg.Orders - first
	outside, err := p.orders(ctx, 0, first, length/4)
	if err != nil {
		return err
	}
	p.broker.away.Store(true)
	p.faults.Add(1)
	over := time.After(length)
	during, err := p.orders(ctx, first, last, length)
	if err != nil {
		return err
	}
	select {
	case <-over:
	case <-ctx.Done():
		return ctx.Err()
	}
	p.broker.away.Store(false)
	if err := p.settle(ctx); err != nil {
		return err
	}
	after, err := p.orders(ctx, last, p.cfg.Orders, length/4)
	if err != nil {
		return err
	}
	r.Outside, r.During = times(append(outside, after...)), times(during)
	return nil
}

func times(took []time.Duration) Times {
	if len(took) == 0 {
		return Times{}
	}
	slices.Sort(took)
	part := func(percent int) float64 { return float64(took[(len(took)-1)*percent/100].Microseconds()) / 1000 }
	return Times{Orders: len(took), P50: part(50), P99: part(99)}
}

var errRollback = errors.New("drill: rolled back")

// orders creates the orders with the numbers from one to another, evenly over a time. It returns how
// long each took. One writer creates all orders of a key.
func (p *path) orders(ctx context.Context, from, to int, over time.Duration) (took []time.Duration, err error) {
	var mu sync.Mutex
	var running sync.WaitGroup
	var errs []error
	began := time.Now()
	for w := range writers {
		running.Go(func() {
			for i := from; i < to; i++ {
				if i%keys%writers != w {
					continue
				}
				due := began.Add(over * time.Duration(i-from) / time.Duration(max(to-from, 1)))
				err := sleep(ctx, time.Until(due))
				start := time.Now()
				if err == nil {
					err = p.order(ctx, i)
				}
				mu.Lock()
				took = append(took, time.Since(start))
				if err != nil {
					errs = append(errs, err)
				}
				mu.Unlock()
				if err != nil {
					return
				}
			}
		})
	}
	running.Wait()
	return took, errors.Join(errs...)
}

func sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *path) order(ctx context.Context, i int) error {
	e := placed{Run: p.id, ID: fmt.Sprintf("order-%d", i), Key: fmt.Sprintf("customer-%d", i%keys), N: i}
	err := p.box.InTx(ctx, func(tx *sql.Tx) error {
		if err := p.tables.order(ctx, tx, e.ID, e.Key, e.N); err != nil {
			return err
		}
		if err := p.box.Record(ctx, tx, p.topic, e); err != nil {
			return err
		}
		if p.cfg.Name == Rollback && i%3 == 2 {
			return errRollback
		}
		return nil
	})
	if errors.Is(err, errRollback) {
		p.faults.Add(1)
		return nil
	}
	return err
}

// relay runs a relay, and starts a new one when it is killed.
func (p *path) relay(ctx context.Context) error {
	killed := errors.New("drill: the relay was killed")
	var calls, done atomic.Int64
	life := ctx
	if p.cfg.Name == RelayCrash {
		life = crash.With(ctx, func(_ context.Context, at crash.Point) error {
			if at == crash.Sent && calls.Add(1)%2 == 1 && done.Add(1) <= crashes {
				p.faults.Add(1)
				return killed
			}
			return nil
		})
	}
	for ctx.Err() == nil {
		if err := p.box.Run(life); err != nil && !errors.Is(err, killed) {
			return err
		}
	}
	return nil
}

// settle waits until all events are handled, or until nothing has changed for as long as patience.
func (p *path) settle(ctx context.Context) error {
	last, moved := "", time.Now()
	for time.Since(moved) < patience {
		c, err := p.tables.count(ctx)
		if err != nil {
			return err
		}
		depth, err := p.box.Depth(ctx)
		if err != nil {
			return err
		}
		held := p.broker.held()
		parked, err := p.in.GroupBacklogs(ctx, inboxstore.MaxBacklog) // a key that keeps failing moves into the inbox
		if err != nil {
			return err
		}
		held += parked[Group].Ready + parked[Group].Held
		if depth == (outbox.Depth{}) && held == 0 && (p.broker.memory != nil || c.Effects >= c.Recorded) {
			return p.repeats(ctx)
		}
		if now := fmt.Sprint(c, depth, held); now != last {
			last, moved = now, time.Now()
		}
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// judge checks in the tables whether the guarantees were kept.
func (p *path) judge(ctx context.Context, r *Result) error {
	c, err := p.tables.count(ctx)
	if err != nil {
		return err
	}
	r.Created, r.Recorded, r.Published, r.Effect = c.Created, c.Recorded, c.Published, c.Effects
	r.Lost, r.OutOfOrder, r.Duplicates, r.Faults = c.Lost, c.Disorder, p.in.Stats().Duplicates, p.faults.Load()
	for _, promise := range []struct {
		kept bool
		text string
	}{
		{r.Created > 0, "no order was created"},
		{r.Recorded == r.Created, "an order and its event did not commit together"},
		{r.Published == r.Recorded, "not every recorded event was published"},
		{r.Lost == 0, "events were lost"},
		{c.Ghosts == 0, "there are effects of orders that were rolled back"},
		{r.Effect == r.Created-r.Lost+c.Ghosts, "an event took effect twice"},
		{r.OutOfOrder == 0, "events took effect out of order"},
		{r.Faults > 0, "the failure did not happen: use more orders"},
	} {
		if !promise.kept {
			r.Broken = append(r.Broken, promise.text)
		}
	}
	return nil
}

package main

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/report"
	"github.com/seambus/seambus/examples/fulfillment/service"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/memory"
)

const streamProducers = 16

// The program uses InTx and Handle, because it runs on all databases. Here pgxoutbox.Send and pgxbus.Writes
// replace them, with the same tables and the same report.
func TestIncidentsStreamEndsInTheSameStateWithQueuedStatements(t *testing.T) {
	testlevel.Nightly(t)
	url := testlevel.Server(t, testlevel.PostgresVariable)
	path := writeInput(t, generated(t, 9, 40)...)
	if os.Getenv("SEAMBUS_TEST_INCIDENTS") != "" {
		path = firstLines(t, incidents(t), testlevel.Size(150, 150, math.MaxInt))
	}
	status, want, _, stderr := command(t, "--input", path, "--db", url, "--producers", strconv.Itoa(streamProducers), "--json")
	if status != exitHeld {
		t.Fatalf("status %d, %+v\n%s", status, want, stderr)
	}
	got := replayWithQueues(t, url, path)
	t.Logf("InTx and Handle: %+v\nSend and Writes: %+v", want, got)
	figures := func(r report.Report) [7]any {
		return [...]any{r.Orders, r.Recorded, r.Published, r.Applied, r.ContractBreaks, r.DeadLetters, r.StateSHA256}
	}
	if figures(got) != figures(want) || len(got.Broken()) > 0 {
		t.Errorf("got %v, want %v; broken: %q", figures(got), figures(want), got.Broken())
	}
}

func replayWithQueues(t *testing.T, url, path string) (r report.Report) {
	t.Helper()
	ctx, broker := t.Context(), memory.New()
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	defer broker.Close()
	p, remove, err := newPlaces(ctx, options{db: url})
	must(err)
	defer remove()
	monolithDB, closeMonolith, err := newMonolithDB(p)
	must(err)
	defer closeMonolith()
	serviceDB, closeService, err := newServiceDB(p)
	must(err)
	defer closeService()
	m, err := monolith.New(ctx, monolithDB, broker)
	must(err)
	s, err := service.New(ctx, serviceDB, broker, nil) // only for its tables, outbox and inbox
	must(err)
	b, err := queuingBus(broker, s.Outbox(), s.Inbox())
	must(err)

	var running sync.WaitGroup
	defer running.Wait()
	live, stop := context.WithCancel(ctx)
	defer stop()
	for _, run := range []func(context.Context) error{b.Run, m.Bus().Run, m.Outbox().Run} {
		running.Go(func() {
			if err := run(live); err != nil {
				t.Error(err)
			}
		})
	}
	await.Receive(t, "the service is ready", b.Ready())
	await.Receive(t, "the monolith is ready", m.Bus().Ready())

	lines, delivered := sendAll(t, m.Outbox(), monolithDB, path)
	for _, step := range []struct {
		query string
		want  int
	}{
		{`SELECT count(*) + (SELECT count(*) FROM seambus_parked WHERE state = 'dead') FROM seambus_inbox`, lines},
		{`SELECT count(*) FROM ` + p.monolith + `.seambus_inbox`, delivered},
	} {
		for n := 0; n < step.want; await.Work(100 * time.Millisecond) {
			before := n
			await.That(t, "this number grows: "+step.query, func() bool {
				must(serviceDB.QueryRowContext(ctx, step.query).Scan(&n))
				return n > before
			})
		}
	}
	await.That(t, "the relay has marked its rows", func() bool {
		must(r.Query(ctx, serviceDB.DB, report.Places{Kind: p.kind, Monolith: p.monolith, Service: p.service}))
		return r.Published == r.Recorded
	})
	return r
}

// queuingBus has the handler of the service. It cannot read, so it does not say when an order has started.
func queuingBus(broker *memory.Transport, box *outbox.Outbox, in *inbox.Inbox) (*bus.Bus, error) {
	b, err := bus.New(broker, bus.WithOutbox(box), bus.WithInbox(in))
	if err != nil {
		return nil, err
	}
	bus.Subscribe(b, contract.Orders, service.Group, pgxbus.Writes(func(ctx context.Context, e contract.OrderStatusChanged, q *pgx.Batch) error {
		q.Queue(`INSERT INTO fulfillment_orders VALUES ($1, $2, $3) ON CONFLICT (order_id) DO UPDATE SET status = $2, version = $3`,
			e.OrderID, e.Status, e.Version)
		if e.Status != contract.Delivered {
			return nil
		}
		return box.Record(ctx, pgxoutbox.Batch(q), contract.Fulfillment, contract.FulfillmentCompleted{OrderID: e.OrderID, Version: e.Version})
	}), bus.WithOnDead(bus.PassKey))
	return b, nil
}

// sendAll commits each line by itself. It returns the number of lines, and of those with the status delivered.
func sendAll(t *testing.T, box *outbox.Outbox, db monolith.DB, path string) (lines, delivered int) {
	t.Helper()
	in, err := monolith.OpenInput(path)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	var shares [streamProducers][]contract.OrderStatusChanged
	for line, err := in.Next(); !errors.Is(err, io.EOF); line, err = in.Next() {
		if err := errors.Join(err, line.Err); err != nil {
			t.Fatal(err)
		}
		share := &shares[line.Event.OrderID%streamProducers]
		*share = append(*share, line.Event)
		if lines++; line.Event.Status == contract.Delivered {
			delivered++
		}
	}
	var producers sync.WaitGroup
	for _, share := range shares {
		producers.Go(func() {
			for _, e := range share {
				q := new(pgx.Batch)
				q.Queue(`INSERT INTO orders VALUES ($1, $2, $3) ON CONFLICT (order_id) DO UPDATE SET status = $2, version = $3`, e.OrderID, e.Status, e.Version)
				err := box.Record(t.Context(), pgxoutbox.Batch(q), contract.Orders, e)
				if err == nil {
					err = pgxoutbox.Send(t.Context(), box, pgxdb.Pool(db.DB), q)
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	producers.Wait()
	return lines, delivered
}

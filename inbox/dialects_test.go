package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// onEach runs a test on each database, with an inbox and a table in which handlers record their
// effects.
func onEach(t *testing.T, fn func(t *testing.T, b *bundle)) {
	t.Helper()
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		mustExec(t, db, `CREATE TABLE effects (id VARCHAR(255) NOT NULL)`)
		in, err := inbox.New(db, inbox.WithRetention(time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		fn(t, &bundle{db: db, in: in})
	})
}

// effect is like apply but works on every database.
func (b *bundle) effect(t *testing.T) message.HandlerFunc {
	t.Helper()
	d, err := dialect.For(b.db)
	if err != nil {
		t.Fatal(err)
	}
	insert := d.Statement(`INSERT INTO effects (id) VALUES ($1)`).Text
	return func(msg *message.Message) ([]*message.Message, error) {
		_, err := inbox.Tx(msg.Context()).ExecContext(msg.Context(), insert, msg.UUID)
		return nil, err
	}
}

func TestEachIDTakesEffectOnce(t *testing.T) {
	testlevel.Central(t)
	onEach(t, func(t *testing.T, b *bundle) {
		for _, source := range []string{"shop", "shop", "app", "shop"} {
			if err := b.handle(deliver(event.Envelope{ID: "e1", Source: source}), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 { // a failed attempt leaves no record of the id
			err := b.handle(deliver(event.Envelope{ID: "e2", Source: "shop"}), func(msg *message.Message) ([]*message.Message, error) {
				_, err := b.effect(t)(msg)
				return nil, errors.Join(err, errBoom)
			})
			if !errors.Is(err, errBoom) {
				t.Fatalf("got %v", err)
			}
		}
		if err := b.handle(deliver(event.Envelope{ID: "e2", Source: "shop"}), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		if n := b.effects(t); n != 3 {
			t.Errorf("%d effects, want 3", n)
		}
		wantStats(t, b.in, inbox.Stats{Handled: 3, Duplicates: 2})
	})
}

// If two copies of an event are handled at the same time, the second waits for the first and then
// has no effect.
func TestConcurrentCopiesTakeEffectOnce(t *testing.T) {
	testlevel.Central(t)
	onEach(t, func(t *testing.T, b *bundle) {
		const copies = 6
		effect, inside := b.effect(t), make(chan struct{}, copies)
		var wg sync.WaitGroup
		errs := make([]error, copies)
		for i := range copies {
			wg.Go(func() {
				errs[i] = b.handle(deliver(event.Envelope{ID: "e1", Source: "shop"}), func(msg *message.Message) ([]*message.Message, error) {
					inside <- struct{}{}
					return effect(msg)
				})
			})
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil || len(inside) != 1 || b.effects(t) != 1 {
			t.Errorf("%d handlers, %d effects, %v", len(inside), b.effects(t), err)
		}
		wantStats(t, b.in, inbox.Stats{Handled: 1, Duplicates: copies - 1})
	})
}

func TestOlderVersionsAreStale(t *testing.T) {
	testlevel.Central(t)
	onEach(t, func(t *testing.T, b *bundle) {
		for i, v := range []uint64{0, 2, 1, 2, 7, 3, math.MaxInt64, math.MaxUint64, math.MaxInt64 + 1} {
			if err := b.handle(deliver(versioned(fmt.Sprint("e", i), "k", v)), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		wantStats(t, b.in, inbox.Stats{Handled: 6, Stale: 3})
	})
}

// One change of an aggregate may cause several events.
func TestEventsOfOneVersionAreAllHandled(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, e := range []event.Envelope{
			versioned("placed", "k", math.MaxUint64-1), versioned("paid", "k", math.MaxUint64-1), versioned("paid", "k", math.MaxUint64-1),
			versioned("sent", "k", math.MaxUint64), versioned("late", "k", math.MaxUint64-1),
		} {
			if err := b.handle(deliver(e), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		wantStats(t, b.in, inbox.Stats{Handled: 3, Duplicates: 1, Stale: 1})
	})
}

func TestAttemptsAndTheirFailuresAreKept(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		ctx := t.Context()
		start := time.Now()
		for want := range 3 {
			n, err := b.in.Attempts().Begin(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"})
			if err != nil || n != want+1 {
				t.Fatalf("attempt %d, %v, want %d", n, err, want+1)
			}
			f := event.Failure{Attempt: n, Time: time.Now().UTC().Truncate(time.Microsecond), Class: event.ClassTransient, Reason: "nö"}
			if err := b.in.Attempts().(middleware.AttemptLog).Failed(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}, f); err != nil {
				t.Fatal(err)
			}
		}
		h, began, err := attemptHistory(ctx, b.in, middleware.Key{Group: group, Source: "shop", ID: "e1"})
		if err != nil || len(h) != 3 || h[2].Reason != "nö" {
			t.Errorf("%+v, %v", h, err)
		}
		wantSince(t, "the first attempt", began, start)
		if err := b.in.Attempts().GiveBack(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}); err != nil {
			t.Fatal(err)
		}
		if n, err := b.in.Attempts().Begin(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}); err != nil || n != 3 {
			t.Errorf("after giving back: %d, %v", n, err)
		}
		if err := b.in.Attempts().Forget(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}); err != nil {
			t.Fatal(err)
		}
		if n, err := b.in.Attempts().Begin(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}); err != nil || n != 1 {
			t.Errorf("after forgetting: %d, %v", n, err)
		}
	})
}

func TestLettersKeepEverything(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for i, payload := range [][]byte{{}, {0x00, 0xff, 0xfe}, make([]byte, 1<<16)} {
			l := letter(fmt.Sprint("e", i), payload)
			l.Message.Metadata["raw"] = "\xff\x00"
			l.History = []event.Failure{{Attempt: 1, Time: l.Time, Node: "host/1", Class: event.ClassTransient, Reason: "no stock"}}
			for range 2 { // the second Put replaces the letter
				put(t, b.in, l)
			}
			all := parked(t, b.in, inbox.Filter{ID: l.ID, Since: l.Time, Until: l.Time.Add(time.Second), Class: l.Class})
			if len(all) != 1 {
				t.Fatalf("%d letters", len(all))
			}
			want := inbox.Parked{DeadLetter: *l, Sequence: all[0].Sequence, State: inbox.StateDead, Revision: 1, Cause: all[0].Cause}
			if diff := cmp.Diff(want, all[0], sameLetter...); diff != "" {
				t.Errorf("%d bytes of payload (-put +read):\n%s", len(payload), diff)
			}
		}
		if n, err := b.in.CountParked(t.Context(), inbox.Filter{Group: group, Key: "k"}); err != nil || n != 3 {
			t.Errorf("%d parked, %v", n, err)
		}
	})
}

// replaying replays parked events to a handler behind the middleware, until the test ends.
func (b *bundle) replaying(t *testing.T, h message.HandlerFunc) {
	t.Helper()
	sub, err := b.in.Replay(transport.SubscriberConfig{Group: group})
	if err != nil {
		t.Fatal(err)
	}
	messages, err := sub.Subscribe(context.Background(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for msg := range messages {
			wg.Go(func() {
				if _, err := b.in.Middleware(group)(h)(msg); err != nil {
					msg.Nack()
					return
				}
				msg.Ack()
			})
		}
	})
	t.Cleanup(func() {
		if err := sub.Close(); err != nil {
			t.Error(err)
		}
		wg.Wait()
	})
}

// await waits until the query returns want.
func (b *bundle) await(t *testing.T, want int, query string) {
	t.Helper()
	await.Success(t, query, func() error {
		if n := one[int](t, b.db, query); n != want {
			return fmt.Errorf("%d, want %d", n, want)
		}
		return nil
	})
}

// tick waits until the next microsecond, because databases store times in microseconds.
func tick(t *testing.T) {
	t.Helper()
	now := time.Now().UnixMicro()
	await.That(t, "the clock goes on", func() bool { return time.Now().UnixMicro() > now })
}

func TestHeldKeyOpensInOrderOnEachDatabase(t *testing.T) {
	testlevel.Central(t)
	onEach(t, func(t *testing.T, b *bundle) {
		began := time.Now()
		dead := letter("e1", nil)
		dead.Message.Metadata = message.Metadata{header.Source: "shop", event.MetaID: "e1", header.Type: "order.placed", event.MetaPartitionKey: "k"}
		if err := b.in.Hold().Put(t.Context(), dead); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second delivery is a duplicate
			for n := range 3 {
				if err := b.handle(deliver(event.Envelope{ID: fmt.Sprint("e", n+2), Source: "shop", PartitionKey: "k"}), b.effect(t)); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := b.handle(deliver(event.Envelope{ID: "other", Source: "shop", PartitionKey: "l"}), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		wantStats(t, b.in, inbox.Stats{Handled: 1, Held: 6})

		b.replaying(t, b.effect(t))
		if _, err := b.in.Redrive(t.Context(), inbox.Order{By: "ada", Why: "fixed"}); err != nil {
			t.Fatal(err)
		}
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
		if n := len(parked(t, b.in, inbox.Filter{})); n != 0 {
			t.Errorf("%d are still parked", n)
		}
		rows, err := b.db.Query(`SELECT event_id FROM seambus_inbox ORDER BY seq`)
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Close()
		got := ""
		for rows.Next() {
			var id string
			if err := rows.Scan(&id); err != nil {
				t.Fatal(err)
			}
			got += id + " "
		}
		if strings.Join(strings.Fields(got), " ") != "other e1 e2 e3 e4" || b.effects(t) != 5 {
			t.Errorf("handled %q with %d effects", got, b.effects(t))
		}
		audits, err := b.in.Audits(t.Context(), 0, 0)
		if err != nil || len(audits) != 1 {
			t.Fatalf("audit %+v, %v", audits, err)
		}
		wantSince(t, "the time of the redrive", audits[0].At, began)
	})
}

func TestDiscardedLetterIsErasedAndRefused(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, letter("e1", []byte("secret")))
		out, err := b.in.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{Group: group}, By: "ada", Why: "nonsense", Erase: true})
		if err != nil || out.Done != 1 {
			t.Fatalf("%+v, %v", out, err)
		}
		all := parked(t, b.in, inbox.Filter{})
		if len(all) != 1 || all[0].State != inbox.StateDiscarded || len(all[0].Message.Payload)+len(all[0].Message.Metadata) != 0 {
			t.Errorf("kept %+v", all)
		}
		if err := b.handle(deliver(event.Envelope{ID: "e1", Source: "shop", PartitionKey: "k"}), b.effect(t)); err != nil || b.effects(t) != 0 {
			t.Errorf("%d effects, %v", b.effects(t), err)
		}
	})
}

func TestDiscardWithoutAFilterNeedsAll(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, letter("e1", nil))
		o := inbox.Order{By: "ada", Why: "nonsense", Filter: inbox.Filter{Limit: 5, NoPayload: true}}
		if out, err := b.in.Discard(t.Context(), o); err == nil || out.Done != 0 {
			t.Errorf("%+v, %v; want an error that asks for All", out, err)
		}
		o.All = true
		if out, err := b.in.Discard(t.Context(), o); err != nil || out.Done != 1 {
			t.Errorf("%+v, %v", out, err)
		}
	})
}

func TestOldIDsAreSwept(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for n := range 3 {
			if err := b.handle(deliver(event.Envelope{ID: fmt.Sprint("e", n), Source: "shop"}), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		d, err := dialect.For(b.db)
		if err != nil {
			t.Fatal(err)
		}
		old := map[dialect.Name]string{
			dialect.SQLite: "handled_at - 7200000000", dialect.Postgres: "handled_at - interval '2 hours'",
			dialect.MySQL: "handled_at - INTERVAL 2 HOUR",
		}
		mustExec(t, b.db, `UPDATE seambus_inbox SET handled_at = `+old[d.Name()]+` WHERE event_id <> 'e2'`)
		if n, err := b.in.Sweep(t.Context()); err != nil || n != 2 {
			t.Errorf("swept %d, %v", n, err)
		}
		if n := b.ids(t); n != 1 {
			t.Errorf("%d ids are left", n)
		}
	})
}

func TestForgottenEventsAreHandledAgain(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		all := []event.Envelope{versioned("e1", "k", 1), versioned("e2", "k", 2), versioned("e3", "l", 1)}
		handle := func() {
			for _, env := range all {
				if err := b.handle(deliver(env), b.effect(t)); err != nil {
					t.Fatal(err)
				}
			}
		}
		began := time.Now()
		handle()
		o := inbox.ForgetRequest{Group: group, Key: "k", By: "ada", Why: "wrong prices", DryRun: true}
		for _, dry := range []bool{true, false} {
			o.DryRun = dry
			if n, err := b.in.Forget(t.Context(), o); err != nil || n != 2 {
				t.Fatalf("forgot %d, %v, want 2", n, err)
			}
		}
		handle()
		wantStats(t, b.in, inbox.Stats{Handled: 5, Duplicates: 1})
		if n, err := b.in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Since: began.Add(-time.Minute), By: "ada", Why: "all"}); err != nil || n != 3 {
			t.Errorf("forgot %d, %v, want 3", n, err)
		}
		if n, err := b.in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Since: time.Now().Add(time.Hour), By: "ada", Why: "none"}); err != nil || n != 0 {
			t.Errorf("forgot %d, %v, want none", n, err)
		}
		if _, err := b.in.Forget(t.Context(), inbox.ForgetRequest{}); err == nil || !strings.Contains(err.Error(), "key and since") || !strings.Contains(err.Error(), "group") {
			t.Errorf("got %v, want every problem", err)
		}
	})
}

func TestBacklogCountsWaitingEvents(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		if got, err := b.in.Backlog(t.Context()); err != nil || len(got.Dead)+got.Held+got.Ready+got.HeldKeys != 0 || got.Oldest != 0 {
			t.Errorf("empty: %+v, %v", got, err)
		}
		contract := letter("e0", nil)
		contract.Class, contract.Time = event.ClassContract, time.Now().Add(-time.Hour)
		put(t, b.in, contract)
		dead := letter("e1", nil)
		dead.Time = time.Now()
		if err := b.in.Hold().Put(t.Context(), dead); err != nil {
			t.Fatal(err)
		}
		for n := range 3 {
			if err := b.handle(deliver(event.Envelope{ID: fmt.Sprint("h", n), Source: "shop", PartitionKey: "k"}), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		asked := time.Now()
		got, err := b.in.Backlog(t.Context())
		if err != nil || got.Dead[event.ClassContract] != 1 || got.Dead[event.ClassTransient] != 1 || got.Held != 3 || got.HeldKeys != 1 {
			t.Errorf("%+v, %v", got, err)
		}
		wantSince(t, "the end of the oldest event's age", contract.Time.Add(got.Oldest), asked)
	})
}

// Slow handlers must leave connections to an outbox or a transport that shares the pool.
func TestSlowHandlersLeaveConnectionsFree(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		db.SetMaxOpenConns(8)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		called, end := make(chan struct{}, 50), make(chan struct{})
		h := in.Middleware(group)(func(*message.Message) ([]*message.Message, error) {
			called <- struct{}{}
			<-end
			return nil, nil
		})
		var handlers sync.WaitGroup
		for n := range 50 {
			handlers.Go(func() {
				if _, err := h(deliver(keyed(fmt.Sprint("e", n), fmt.Sprint("k", n)))); err != nil {
					t.Error(err)
				}
			})
		}
		defer handlers.Wait()
		defer close(end)
		for range 6 {
			await.Receive(t, "a handler is called", called)
		}
		for range 50 {
			pinged := make(chan error, 1)
			go func() { pinged <- db.PingContext(t.Context()) }()
			must(t, await.Receive(t, "a connection is free", pinged))
		}
	})
}

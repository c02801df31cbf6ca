package bus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
)

var (
	hookedParcels = event.NewTopic("parcels", shipped{})
	lostParcels   = event.NewTopic("lost", arrived{})
	errNoAddress  = errors.New("no such address")
)

func failForGood(context.Context, shipped) error { return bus.Permanent(errNoAddress) }

// hookKit is a kit whose hooks can write a row and a follow-up event.
type hookKit struct {
	*bustest.Kit

	tb testing.TB
}

func newHookKit(tb testing.TB, k *bustest.Kit) hookKit {
	if _, err := k.DB().Exec(`CREATE TABLE lost (n INTEGER)`); err != nil {
		tb.Fatal(err)
	}
	return hookKit{k, tb}
}

func (k hookKit) markLost(ctx context.Context, e shipped, cause error) error {
	if !strings.Contains(cause.Error(), errNoAddress.Error()) {
		k.tb.Errorf("the hook received the cause %v", cause)
	}
	if _, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO lost VALUES (1)`); err != nil {
		return err
	}
	return k.Outbox().Record(ctx, inbox.Tx(ctx), lostParcels, arrived{e.Order})
}

// want checks the hook's effects, and returns the reason of the only dead letter.
func (k hookKit) want(effects int) (reason string) {
	k.tb.Helper()
	k.Settle()
	var rows int
	if err := k.DB().QueryRow(`SELECT count(*) FROM lost`).Scan(&rows); err != nil || rows != effects {
		k.tb.Errorf("the hook committed %d rows, want %d: %v", rows, effects, err)
	}
	k.Recorded().Topic("lost").Want(effects)
	for _, dead := range k.DeadLettered().Want(1).All() {
		reason = dead.Err.Error()
	}
	return reason
}

func (k hookKit) redrive() {
	k.tb.Helper()
	if _, err := k.Inbox().Redrive(context.Background(), inbox.Order{All: true, By: "ann", Why: "try again"}); err != nil {
		k.tb.Fatal(err)
	}
}

func TestDeadLetterHookCommitsOnceDespiteDuplicatesAndRedrives(t *testing.T) {
	t.Parallel()
	for name, handler := range map[string]bus.SubscribeOption{
		"permanent":   bus.On(failForGood),
		"retry limit": bus.On(func(context.Context, shipped) error { return errNoAddress }),
		"batch":       bus.OnBatch(bus.Each(failForGood)),
		"first step":  bus.Call(func(ctx context.Context, e shipped) (int, error) { return 0, failForGood(ctx, e) }, nil),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := newHookKit(t, bustest.New(t, bustest.WithBus(bus.WithPropagatedHeaders("tenant"))))
				bus.Subscribe(k.Bus(), hookedParcels, "g", handler, bus.OnDeadLetter(k.markLost), bus.WithOnDead(bus.PassKey))
				k.Start()
				k.Duplicate(1)
				k.SetHeader("tenant", "acme")
				k.Record(hookedParcels, shipped{Order: "7"})
				k.want(1)
				k.redrive()
				if reason := k.want(1); reason != errNoAddress.Error() {
					t.Errorf("the reason is %q", reason)
				}
				k.Recorded().Topic("lost").Key("7").Header("tenant", "acme").Want(1)
			})
		})
	}
}

func TestDeadLetterHookCommitsOnceAfterEveryCrash(t *testing.T) {
	t.Parallel()
	for _, point := range []bustest.Point{bustest.Delivered, bustest.Handled, bustest.Acked} {
		synctest.Test(t, func(t *testing.T) {
			k := newHookKit(t, bustest.New(t))
			bus.Handle(k.Bus(), hookedParcels, "g", failForGood, bus.OnDeadLetter(k.markLost))
			k.Start()
			k.CrashAt(point)
			k.Publish(hookedParcels, shipped{Order: "7"})
			if reason := k.want(1); reason != errNoAddress.Error() {
				t.Errorf("crash at %s: the reason is %q", point, reason)
			}
		})
	}
}

func TestFailedHookShowsInItsDeadLetterAndRunsAgainAfterARedrive(t *testing.T) {
	t.Parallel()
	run := func(t *testing.T, want string, fail func(context.Context) error, opts ...bustest.Option) {
		k := newHookKit(t, bustest.New(t, opts...))
		var fixed atomic.Bool
		bus.Handle(k.Bus(), hookedParcels, "g", failForGood, bus.OnDeadLetter(func(ctx context.Context, e shipped, cause error) error {
			if err := k.markLost(ctx, e, cause); err != nil || fixed.Load() {
				return err
			}
			return fail(ctx)
		}))
		k.Start()
		k.Record(hookedParcels, shipped{Order: "7"})
		if reason := k.want(0); !strings.HasPrefix(reason, "no such address; dead-letter hook failed: ") || !strings.Contains(reason, want) {
			t.Errorf("the reason is %q, want the hook's failure %q in it", reason, want)
		}
		fixed.Store(true)
		k.redrive()
		if reason := k.want(1); reason != errNoAddress.Error() {
			t.Errorf("after the redrive, the reason is %q", reason)
		}
	}
	badStatement := func(ctx context.Context) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, `SELECT missing FROM lost`)
		return err
	}
	for want, fail := range map[string]func(context.Context) error{
		"boom":              func(context.Context) error { return errors.New("boom") },
		"panic":             func(context.Context) error { panic("bug") },
		"missing":           badStatement,
		"deadline exceeded": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		"already been":      func(ctx context.Context) error { return inbox.Tx(ctx).Rollback() },
	} {
		t.Run(want, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { run(t, want, fail) }) })
	}
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		server := []bustest.Option{bustest.WithDatabase(d.Driver, d.DSN), bustest.WithPatience(2 * time.Minute)}
		run(t, "missing", badStatement, server...)
		if d.Name == dialect.Postgres { // the hook ignores the error, so only the commit fails
			run(t, "commit", func(ctx context.Context) error { _ = badStatement(ctx); return nil }, server...)
		}
	})
}

func TestHookThatCrashesTheProcessCannotPreventItsDeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newHookKit(t, bustest.New(t))
		bus.Handle(k.Bus(), hookedParcels, "g", failForGood, bus.WithDurableAttempts(), bus.OnDeadLetter(func(context.Context, shipped, error) error {
			k.CrashAt(bustest.Handled)
			return nil
		}))
		k.Start()
		k.Publish(hookedParcels, shipped{Order: "7"})
		if reason := k.want(0); !strings.Contains(reason, "interrupted 5 times") {
			t.Errorf("the reason is %q", reason)
		}
	})
}

// garbled has the wire name of shipped, and a payload that shipped cannot decode.
type garbled struct {
	Order []int `json:"order"`
}

func (garbled) EventType() string    { return "parcel.shipped" }
func (garbled) PartitionKey() string { return "7" }

func TestHookDoesNotRunForUndecodableEventsOrOtherTypes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, parcels := bustest.New(t), event.NewTopic("parcels", shipped{}, arrived{})
		var calls []string
		bus.Subscribe(k.Bus(), parcels, "g", bus.On(failForGood), bus.On(func(context.Context, arrived) error { return bus.Permanent(errNoAddress) }),
			bus.OnDeadLetter(func(context.Context, shipped, error) error { calls = append(calls, "shipped"); return nil }),
			bus.OnDeadLetter(func(_ context.Context, e event.Event, _ error) error {
				calls = append(calls, fmt.Sprint("any ", e))
				return nil
			}))
		k.Start()
		k.Publish(event.NewTopic("parcels", garbled{}), garbled{[]int{1}})
		k.Publish(parcels, arrived{"8"})
		k.Settle()
		for _, dead := range k.DeadLettered().Want(2).All() {
			if strings.Contains(dead.Err.Error(), "hook") {
				t.Errorf("the reason is %q", dead.Err)
			}
		}
		if fmt.Sprint(calls) != "[any {8}]" {
			t.Errorf("the hooks were called with %v", calls)
		}
	})
}

func TestFollowUpEventsOfTheHookAndOfARedriveAreDifferentEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newHookKit(t, bustest.New(t))
		var fixed atomic.Bool
		bus.Handle(k.Bus(), hookedParcels, "g", func(ctx context.Context, e shipped) error {
			if !fixed.Load() {
				return failForGood(ctx, e)
			}
			return k.Outbox().Record(ctx, inbox.Tx(ctx), lostParcels, arrived{e.Order})
		}, bus.OnDeadLetter(k.markLost))
		k.Start()
		k.Record(hookedParcels, shipped{Order: "7"})
		k.want(1)
		fixed.Store(true)
		k.redrive()
		await.Virtual(time.Minute)
		k.Settle()
		k.Recorded().Topic("lost").Want(2)
	})
}

func TestHookIsRejectedIfItCouldNotRun(t *testing.T) {
	t.Parallel()
	hook := bus.OnDeadLetter(func(context.Context, shipped, error) error { return nil })
	for want, opts := range map[string][]bus.SubscribeOption{
		"needs the dead letters to be stored in an inbox": {hook, bus.WithDeadLetters(middleware.PublishDeadLetters(newMemory(t).Publisher(), "dead"))},
		"is passed twice": {hook, hook},
		"is nil":          {bus.OnDeadLetter[shipped](nil)},
		"arrived":         {bus.OnDeadLetter(func(context.Context, arrived, error) error { return nil })},
	} {
		b := bustest.New(t).Bus()
		bus.Handle(b, hookedParcels, "g", failForGood, opts...)
		if err := b.Run(t.Context()); !errors.Is(err, bus.ErrConfig) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a configuration error with %q", err, want)
		}
	}
}

func BenchmarkDeadLetterHook(b *testing.B) {
	for _, size := range []int{100, 200_000} {
		for _, hooked := range []bool{false, true} {
			b.Run(fmt.Sprintf("%d bytes, hook %t", size, hooked), func(b *testing.B) {
				k := bustest.New(b, bustest.WithPatience(time.Minute))
				var hook bus.SubscribeOption
				if hooked {
					hook = bus.OnDeadLetter(func(context.Context, shipped, error) error { return nil })
				}
				bus.Handle(k.Bus(), hookedParcels, "g", failForGood, hook, bus.WithOutageWait(0))
				k.Start()
				city := strings.Repeat("x", size)
				b.ReportAllocs()
				b.ResetTimer()
				for n := range b.N {
					k.Publish(hookedParcels, shipped{Order: fmt.Sprint(n), City: city})
				}
				k.Settle()
			})
		}
	}
}

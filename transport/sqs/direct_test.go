package sqs_test

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// environment runs services that share a broker. Each service keeps its database across deployments.
type environment struct {
	*fakeaws.Broker

	t     *testing.T
	dir   string
	topic *event.Topic
	lines string // are added to the config files of later deployments

	mu      sync.Mutex
	handled map[string][]string // orders by group
}

func newEnvironment(t *testing.T) *environment {
	return &environment{Broker: fakeaws.New(), t: t, dir: t.TempDir(), topic: event.NewTopic(topic, shipped{}), handled: make(map[string][]string)}
}

type deployment struct {
	*config.Stack

	stop func()
}

// start runs a service with these groups, or a producer if there are none.
func (e *environment) start(service, settings string, groups ...string) (*deployment, error) {
	text := fmt.Sprintf("version: 1\nservice: %s\ntransport: {sqs: {create: true, %s}}\ndatabases: {main: {url: %q}}\n",
		service, settings, "sqlite://"+filepath.Join(e.dir, service+".db"))
	if len(groups) == 0 {
		text += "outboxes: {default: {migrate: true}}\n"
	} else {
		text += "inbox: {migrate: true}\nsubscriptions: {orders/" + strings.Join(groups, ": {}, orders/") + ": {}}\n"
	}
	cfg, err := config.Parse("seambus.yaml", []byte(text+e.lines),
		config.WithEnvironment(nil), config.WithDrivers(driver(e.Broker)), config.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		e.t.Fatal(err)
	}
	s, err := config.Open(e.t.Context(), cfg)
	if err != nil {
		e.t.Fatal(err)
	}
	for _, group := range groups {
		bus.Handle(s.Bus(), e.topic, group, func(_ context.Context, o shipped) error {
			e.mu.Lock()
			defer e.mu.Unlock()
			e.handled[group] = append(e.handled[group], o.OrderID)
			return nil
		})
	}
	ctx, cancel := context.WithCancel(await.RarePolls(context.Background()))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = s.Bus().Run(ctx)
	}()
	d := &deployment{s, sync.OnceFunc(func() {
		cancel()
		<-ended
		_ = s.Close()
	})}
	e.t.Cleanup(d.stop)
	select {
	case <-s.Bus().Ready():
		return d, nil
	case <-ended:
		d.stop()
		return nil, err
	}
}

func (e *environment) deploy(service, settings string, groups ...string) *deployment {
	e.t.Helper()
	d, err := e.start(service, settings, groups...)
	if err != nil {
		e.t.Fatalf("%s with %q: %v", service, settings, err)
	}
	return d
}

func (e *environment) record(shop *deployment, order string) {
	e.t.Helper()
	ctx, box := e.t.Context(), shop.Outbox("default")
	if err := box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, e.topic, shipped{OrderID: order}) }); err != nil {
		e.t.Fatal(err)
	}
	await.Virtual(2 * time.Second)
}

// want waits until waiting events had time to arrive, and compares what each group has handled.
func (e *environment) want(want string) {
	e.t.Helper()
	await.Virtual(30 * time.Second)
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, orders := range e.handled {
		slices.Sort(orders)
	}
	if got := fmt.Sprint(e.handled); got != "map["+want+"]" {
		e.t.Errorf("the groups have handled %s, want %s", got, want)
	}
}

const (
	toBilling = "queues: {orders/billing: {}}"
	viaSNS    = "fanout: sns"
)

func TestNewGroupWithoutSNSMustNameItsQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := newEnvironment(t)
		refused := func(service, group string) {
			t.Helper()
			_, err := e.start(service, "", group)
			wantError(t, err, "is new", "fanout: sns", "queues: {orders/"+group+": {}}")
		}
		e.deploy("billing", toBilling, "billing").stop()
		refused("mail", "mail")
		_, err := driver(e.Broker)().(*sqs.Settings).Plan(t.Context(), transport.Needs{Subscriptions: []transport.Subscription{{Topic: topic, Group: "mail"}}})
		wantError(t, err, "must name its queue")
		if slices.Contains(e.Queues(), "orders_mail.fifo") {
			t.Error("the refused group has left a queue")
		}
		e.MustCreate("orders_mail.fifo", nil)
		refused("mail", "mail") // a restart, after the queue was provisioned

		// A group that has run needs no line: an upgrade, a start after scaling to zero, a canary, a rollback.
		e.deploy("billing", "", "billing")
		e.deploy("billing", toBilling, "billing")
		// With the line, an empty database or a preview environment starts too.
		e.deploy("reset", toBilling, "billing")
		e.deploy("preview", "prefix: pr7-, "+toBilling, "billing")
		e.deploy("sole", "prefix: pr8-, sole_group: billing", "billing")
		e.deploy("mail", viaSNS, "mail")
	})
}

func TestGroupWithoutAnInboxIsNewIfItsQueueIsMissing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		wantError(t, subscribe(t, newTransport(t, b, sqs.WithCreate()), group), "must name its queue", "WithQueue")
		b.MustCreate(queue, nil)
		if err := subscribe(t, newTransport(t, b), group); err != nil {
			t.Error(err)
		}
		var warnings string
		needs := transport.Needs{Subscriptions: []transport.Subscription{{Topic: topic, Group: group}}, Warn: func(text string) { warnings += text }}
		if err := driver(b)().(*sqs.Settings).Examine(t.Context(), needs); err != nil || !strings.Contains(warnings, "first start with an inbox fails") {
			t.Errorf("the check returned %v and warned %q", err, warnings)
		}
	})
}

func TestSwitchToSNSWaitsForTheQueueThatTheOutboxSentTo(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		release func(e *environment, shop *deployment)
		want    string
	}{
		"the group switches": {func(e *environment, _ *deployment) { e.deploy("billing", viaSNS, "billing") }, "billing:[1 2] mail:[2]"},
		"the group retires":  {func(e *environment, _ *deployment) { e.Delete("orders_billing.fifo") }, "billing:[1] mail:[2]"},
		"the producer rolls back": {func(e *environment, shop *deployment) {
			shop.stop()
			e.deploy("shop", toBilling)
			e.deploy("billing", toBilling, "billing")
		}, "billing:[1 2]"},
		"a preview environment copies the database": {func(e *environment, shop *deployment) {
			shop.stop()
			e.deploy("preview", "prefix: pr7-, "+viaSNS, "preview")
			e.deploy("shop", "prefix: pr7-, "+viaSNS)
		}, "billing:[1] preview:[2]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				e := newEnvironment(t)
				billing, shop := e.deploy("billing", toBilling, "billing"), e.deploy("shop", toBilling)
				e.record(shop, "1")
				billing.stop()
				shop.stop()
				shop = e.deploy("shop", viaSNS)
				e.deploy("mail", viaSNS, "mail")
				e.record(shop, "2")
				e.want("billing:[1]")
				if health := fmt.Sprint(shop.Bus().Health(t.Context())); !strings.Contains(health, "orders_billing.fifo, which is not subscribed") {
					t.Errorf("the producer's health is %s", health)
				}
				c.release(e, shop)
				e.want(c.want)
			})
		})
	}
}

func TestCompletedSwitchToSNSIsForgotten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := newEnvironment(t)
		shop := e.deploy("shop", toBilling)
		e.record(shop, "1")
		shop.stop()
		billing, shop := e.deploy("billing", viaSNS, "billing"), e.deploy("shop", viaSNS)
		e.record(shop, "2")
		billing.stop()
		shop.stop()
		unsubscribeAll(e.Broker)
		e.deploy("mail", viaSNS, "mail")
		e.record(e.deploy("shop", viaSNS), "3")
		e.want("billing:[1 2] mail:[3]")
	})
}

// fanOut returns an environment in which the shop has published order 1 through SNS to these groups.
func fanOut(t *testing.T, groups ...string) *environment {
	t.Helper()
	e := newEnvironment(t)
	for _, group := range groups {
		e.deploy(group, viaSNS, group)
	}
	shop := e.deploy("shop", viaSNS)
	e.record(shop, "1")
	shop.stop()
	return e
}

func TestRollbackToDirectSendingWaitsIfOtherGroupsWouldMissEvents(t *testing.T) {
	t.Parallel()
	const force = "topics: {orders: {transport: sqs, force: true}}"
	for name, c := range map[string]struct{ settings, lines, after, want string }{
		"SNS again":                     {viaSNS, "", viaSNS, "billing:[1 2 3] mail:[1 2 3]"},
		"force, which is needed once":   {toBilling, force, toBilling, "billing:[1 2 3] mail:[1]"},
		"force, and then SNS once more": {toBilling, force, viaSNS, "billing:[1 2 3] mail:[1 3]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				e := fanOut(t, "billing", "mail")
				for i := range 2 { // a restart does not end the wait
					shop := e.deploy("shop", toBilling)
					if i == 0 {
						e.record(shop, "2")
					}
					e.want("billing:[1] mail:[1]")
					if health := fmt.Sprint(shop.Bus().Health(t.Context())); !strings.Contains(health, "orders_mail.fifo") || !strings.Contains(health, force) {
						t.Errorf("the producer's health is %s", health)
					}
					shop.stop()
				}
				e.lines = c.lines
				shop := e.deploy("shop", c.settings)
				await.Virtual(time.Minute)
				shop.stop()
				e.lines = ""
				e.record(e.deploy("shop", c.after), "3")
				e.want(c.want)
			})
		})
	}
}

// The relay has not seen the second group, because it has published nothing since that group subscribed.
func TestRollbackToDirectSendingWaitsForAGroupThatIsNewerThanTheLastEvent(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		release func(e *environment, shop *deployment)
		want    string
	}{
		"SNS again": {func(e *environment, shop *deployment) {
			shop.stop()
			e.deploy("shop", viaSNS)
			e.deploy("mail", viaSNS, "mail")
		}, "billing:[1 2] mail:[2]"},
		"the group's queue is deleted": {func(e *environment, _ *deployment) { e.Delete("orders_mail.fifo") }, "billing:[1 2]"},
		"the queues are unsubscribed":  {func(e *environment, _ *deployment) { unsubscribeAll(e.Broker) }, "billing:[1 2]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				e := fanOut(t, "billing")
				e.deploy("mail", viaSNS, "mail").stop()
				shop := e.deploy("shop", toBilling)
				e.record(shop, "2")
				e.want("billing:[1]")
				c.release(e, shop)
				e.want(c.want)
			})
		})
	}
}

func TestRollbackToDirectSendingWaitsAfterItsOwnQueueWasUnsubscribed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := fanOut(t, "billing", "mail")
		unsubscribeAll(e.Broker)
		e.deploy("mail", viaSNS, "mail")
		e.record(e.deploy("shop", toBilling), "2")
		await.Virtual(2 * time.Minute) // several checks
		e.want("billing:[1] mail:[1]")
	})
}

func TestDeletedQueueEndsTheWaitWhileSNSHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := fanOut(t, "billing", "mail")
		e.Inject(fakeaws.Faults{Call: func(op string) error {
			if op != "ListSubscriptionsByTopic" {
				return nil
			}
			await.Work(11 * time.Second) // longer than the timeout of a call
			return context.DeadlineExceeded
		}})
		e.record(e.deploy("shop", toBilling), "2")
		e.want("billing:[1] mail:[1]")
		e.Delete("orders_mail.fifo")
		await.Virtual(time.Minute)
		e.want("billing:[1 2] mail:[1]")
	})
}

// refuseListings makes each listing of an SNS topic's subscriptions fail with code, and counts them.
func (e *environment) refuseListings(code string) *atomic.Int64 {
	var calls atomic.Int64
	e.Inject(fakeaws.Faults{Call: func(op string) error {
		if op != "ListSubscriptionsByTopic" {
			return nil
		}
		calls.Add(1)
		return fakeaws.Error(code, "refused by the test")
	}})
	return &calls
}

func TestDirectSendingAfterSNSDoesNotWaitIfNoGroupMissesEvents(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"AuthorizationError", "InternalError", "NotFound"} {
		t.Run("the only group, and SNS answers "+code, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				e := fanOut(t, "billing")
				listings := e.refuseListings(code)
				for _, order := range []string{"2", "3"} {
					shop := e.deploy("shop", toBilling)
					e.record(shop, order)
					await.Virtual(2 * time.Minute)
					e.record(shop, order+"b")
					shop.stop()
				}
				e.want("billing:[1 2 2b 3 3b]")
				if n := listings.Load(); n != 1 {
					t.Errorf("the subscriptions were listed %d times, want once", n)
				}
			})
		})
	}
	t.Run("the only group", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			e := fanOut(t, "billing")
			e.record(e.deploy("shop", toBilling), "2")
			e.want("billing:[1 2]")
		})
	})
	t.Run("the other group was retired", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			e := fanOut(t, "billing", "mail")
			unsubscribeAll(e.Broker)
			e.deploy("billing", viaSNS, "billing")
			shop := e.deploy("shop", viaSNS)
			e.record(shop, "2")
			shop.stop()
			e.record(e.deploy("shop", toBilling), "3")
			e.want("billing:[1 2 3] mail:[1]")
		})
	})
	t.Run("a preview environment copies the database", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			const preview = "prefix: pr7-, sole_group: preview"
			e := fanOut(t, "billing", "mail")
			e.deploy("preview", preview, "preview")
			e.record(e.deploy("shop", preview), "2")
			e.want("billing:[1] mail:[1] preview:[2]")
		})
	})
}

// The existing group has switched first, so the new replicas publish while old ones still run or restart.
func TestDirectAndSNSReplicasPublishSideBySide(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := newEnvironment(t)
		e.deploy("billing", viaSNS, "billing")
		var orders []string
		publish := func(shop *deployment) {
			await.Virtual(time.Minute) // the relays share the leases
			for range 20 {
				orders = append(orders, strconv.Itoa(100+len(orders)))
				e.record(shop, orders[len(orders)-1])
			}
			await.Virtual(30 * time.Second)
			e.mu.Lock()
			defer e.mu.Unlock()
			if got := e.handled["billing"]; len(got) != len(orders) {
				t.Fatalf("billing has handled %v, want %v", got, orders)
			}
		}
		old := e.deploy("shop", toBilling)
		publish(old)
		next := e.deploy("shop", viaSNS)
		publish(next)
		old.stop()
		publish(next)
		publish(e.deploy("shop", toBilling))
		e.deploy("mail", viaSNS, "mail") // too early: it misses what the old replica sends
		publish(next)
	})
}

func TestFailedCheckOfSubscriptionsDoesNotAllowDirectSending(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := fanOut(t, "billing", "mail")
		shop := e.deploy("shop", viaSNS)
		e.record(shop, "2")
		e.refuseListings("AuthorizationError")
		await.Virtual(2 * time.Minute)
		e.record(shop, "3")
		shop.stop()
		e.record(e.deploy("shop", toBilling), "4")
		e.want("billing:[1 2 3] mail:[1 2 3]")
	})
}

func TestAllGroupsOfANewServiceReceiveTheWaitingEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := newEnvironment(t)
		e.record(e.deploy("shop", viaSNS), "1")
		e.Inject(fakeaws.Faults{Unknown: 10 * time.Second}) // each new queue takes longer than the producer waits for further subscriptions
		e.deploy("office", viaSNS, "billing", "mail", "search")
		e.want("billing:[1] mail:[1] search:[1]")
	})
}

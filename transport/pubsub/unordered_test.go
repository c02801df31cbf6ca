package pubsub_test

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

// printer is the system that a kitchen without order calls. It counts its calls.
type printer struct {
	*kitchen

	bus *bus.Bus

	mu      sync.Mutex
	answer  func(dish) error // it may call printed
	hangs   time.Duration    // how long a call takes to fail
	calls   map[dish]int
	tickets map[int][]int // the dishes of each table, as they were printed
}

// withPrinter runs test with the longest delays of the default retry policy, unless opts set another one.
func withPrinter(t *testing.T, test func(t *testing.T, p *printer), opts ...bus.Option) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		k := &kitchen{t: t, db: dialecttest.SQLite(t).Migrated(t, dialect.SetInbox), subscribers: 16}
		_, err := k.db.Exec(`CREATE TABLE effects (tab INTEGER, n INTEGER)`)
		wmtest.Must(t, err)
		p := &printer{kitchen: k, calls: map[dish]int{}, tickets: map[int][]int{}}
		longest := bus.WithRetry(middleware.RetryPolicy{Jitter: func() float64 { return 1 }})
		p.bus = k.start(t.Context(), p.call, append([]bus.Option{longest, bus.WithOutageWait(4 * time.Hour)}, opts...)...)
		test(t, p)
	})
}

func (p *printer) call(e dish) error {
	takes, err := p.begin(e)
	<-time.After(takes)
	return err
}

func (p *printer) begin(e dish) (takes time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls[e]++
	if err := p.answer(e); err != nil {
		return p.hangs, err
	}
	p.tickets[e.Table] = append(p.tickets[e.Table], e.N)
	return 0, nil
}

func (p *printer) printed(table, n int) bool { return slices.Contains(p.tickets[table], n) }

// answers sets the answer to all further calls, and forgets the earlier ones.
func (p *printer) answers(answer func(dish) error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answer = answer
	clear(p.calls)
	clear(p.tickets)
}

// failsFor lets all calls fail for some time.
func (p *printer) failsFor(d time.Duration, err error) {
	end := time.Now().Add(d)
	p.answers(func(dish) error {
		if time.Now().Before(end) {
			return err
		}
		return nil
	})
}

// order publishes the dishes from first to last for each of so many tables.
func (p *printer) order(tables, first, last int) {
	for n := first; n <= last; n++ {
		for table := range tables {
			wmtest.Must(p.t, p.bus.Publish(p.t.Context(), dishes, dish{Table: table, N: n}))
		}
		await.Virtual(10 * time.Millisecond)
	}
}

// counted returns the calls of all events, and those of the event that has the most.
func (p *printer) counted() (all, most int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := range maps.Values(p.calls) {
		all, most = all+n, max(most, n)
	}
	return all, most
}

func (p *printer) wantTickets(table int, want ...int) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if got := p.tickets[table]; !slices.Equal(got, want) {
		p.t.Errorf("table %d has got the dishes %v, want %v", table, got, want)
	}
}

var failures = map[string]error{
	"an error": errPrinter, "unavailable": bus.Unavailable(errPrinter), "a delay": bus.RetryAfter(errPrinter, 5*time.Second),
}

func TestOtherEventsOfAKeyGoOnOneAtATimeWhileOneWaits(t *testing.T) {
	withPrinter(t, func(t *testing.T, p *printer) {
		p.hangs = time.Second
		var busyUntil time.Time
		for _, n := range []int{1, 6} {
			p.answers(func(e dish) error {
				if time.Now().Before(busyUntil) {
					t.Errorf("dish %d is printed during another call", e.N)
				}
				if (e.N == n || e.N == n+2) && p.calls[e] == 1 {
					busyUntil = time.Now().Add(p.hangs)
					return bus.RetryAfter(errPrinter, time.Hour)
				}
				return nil
			})
			p.order(1, n, n+3)
			await.Virtual(time.Minute)
			p.order(1, n+4, n+4)
			await.Virtual(time.Second)
			p.wantTickets(0, n+1, n+3, n+4)
			p.want(2, "seambus_parked WHERE partition_key = '0' AND state = 'ready'")
			await.Virtual(time.Hour)
			p.wantTickets(0, n+1, n+3, n+4, n, n+2)
			p.want(0, "seambus_held")
		}
	})
}

func TestHigherVersionWaitsForAStoredLowerOneWithoutOrder(t *testing.T) {
	withPrinter(t, func(t *testing.T, p *printer) {
		p.answers(func(e dish) error {
			if e.N <= 2 && p.calls[e] == 1 {
				return bus.RetryAfter(errPrinter, time.Duration(3-e.N)*time.Hour)
			}
			return nil
		})
		for _, n := range []int{1, 2, 4, 3, 5} {
			env, err := dishes.Encode(t.Context(), dish{N: n})
			wmtest.Must(t, err)
			env.Source, env.Version, env.HasVersion = "shop", uint64(n), n > 1 && n < 5
			wmtest.Must(t, p.Publish(dishes.Name(), env.Message()))
			await.Virtual(time.Minute)
		}
		p.wantTickets(0, 5)
		await.Virtual(2 * time.Hour)
		p.wantTickets(0, 5, 2, 3, 4, 1)
		p.want(0, "seambus_parked")
	})
}

// Old rows have fields that no longer exist, and events that are held behind the waiting ones.
func TestOldRowsOfAKeyWithoutOrderAreHandled(t *testing.T) {
	withPrinter(t, func(t *testing.T, p *printer) {
		p.failsFor(time.Hour, bus.RetryAfter(errPrinter, 10*time.Minute))
		p.order(1, 1, 3)
		await.Virtual(time.Minute)
		_, err := p.db.Exec(`UPDATE seambus_parked SET waiting = json_patch(waiting, '{"final":true,"passes":2,"spent":true,"empty":true}');
UPDATE seambus_parked SET state = 'held', waiting = NULL WHERE event_id = '0.3'`)
		wmtest.Must(t, err)
		p.failsFor(0, nil)
		await.Virtual(10 * time.Minute)
		p.want(3, "effects")
		p.want(0, "seambus_parked")
	})
}

// These are the figures of docs/reference/guarantees.md.
func TestCallsInAnHourOfOutageWithoutOrder(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	for events, limit := range map[int]int{1: 300, 4: 4 * 300, 5: 1000, 30: 1000} {
		t.Run(fmt.Sprint(events), func(t *testing.T) {
			withPrinter(t, func(t *testing.T, p *printer) {
				p.failsFor(time.Hour, bus.Unavailable(errPrinter))
				p.order(1, 1, events)
				await.Virtual(time.Hour)
				all, most := p.counted()
				t.Logf("%d calls, %d of them for one event", all, most)
				if all >= limit || most >= 300 {
					t.Errorf("want fewer than %d, and fewer than 300 for one event", limit)
				}
				await.Virtual(2 * time.Minute)
				p.want(events, "effects")
			})
		})
	}
}

func TestFirstEventWhoseCallsHangGetsTheNewerOneThatItNeeds(t *testing.T) {
	withPrinter(t, func(_ *testing.T, p *printer) {
		p.hangs = time.Second
		for _, n := range []int{1, 4} {
			p.answers(func(e dish) error {
				if e.N < n+2 && !p.printed(0, n+2) {
					return bus.Unavailable(errPrinter)
				}
				return nil
			})
			p.order(1, n, n+2)
			await.Virtual(time.Minute)
			p.want(n+2, "effects")
		}
	})
}

func TestCallsInAnOutageDoNotGrowWithTheEventsInTheInbox(t *testing.T) {
	testlevel.Long(t)
	for name, err := range failures {
		t.Run(name, func(t *testing.T) {
			withPrinter(t, func(t *testing.T, p *printer) {
				const tables, each = 2, 10 // so few events all move into the inbox
				p.failsFor(10*time.Minute, err)
				p.order(tables, 1, each)
				await.Virtual(6 * time.Minute)
				p.want(tables*each, "seambus_parked")
				before, _ := p.counted()
				await.Virtual(3 * time.Minute)
				// Two kinds of probes, each twice a minute.
				if all, _ := p.counted(); all == before || all-before > 3*2*2 {
					t.Errorf("%d calls in three minutes", all-before)
				}
				await.Virtual(3 * time.Minute)
				p.want(tables*each, "effects")
			})
		})
	}
}

func TestEventsOfAKeyThatAlwaysFailsGetMaxAttemptsCalls(t *testing.T) {
	for _, attempts := range []int{2, 3, 6} {
		t.Run(fmt.Sprint(attempts), func(t *testing.T) {
			withPrinter(t, func(t *testing.T, p *printer) {
				p.failsFor(time.Hour, errPrinter)
				p.order(2, 1, 2) // a fifth failing event would look like an outage
				await.Virtual(4 * time.Minute)
				p.want(4, "seambus_parked WHERE state = 'dead' AND attempts = ?", attempts)
				if all, most := p.counted(); all != 4*attempts || most != attempts {
					t.Errorf("%d calls, %d of them for one event", all, most)
				}
			}, everyTenSeconds(attempts))
		})
	}
}

func TestFirstEventGetsTheNewerOneThatItNeeds(t *testing.T) {
	const needed = 12 // the events before it fail until the first one is handled
	for name, err := range failures {
		t.Run(name, func(t *testing.T) {
			withPrinter(t, func(_ *testing.T, p *printer) {
				recovers := time.Now().Add(30 * time.Second)
				p.answers(func(e dish) error {
					switch {
					case e.N == 1 && !p.printed(e.Table, needed):
						return err
					case e.N == needed && time.Now().Before(recovers), e.N > 1 && e.N < needed && !p.printed(e.Table, 1):
						return errPrinter
					}
					return nil
				})
				p.order(2, 1, needed)
				await.Virtual(20 * time.Minute) // this looks like an outage, and the probes take turns
				p.want(2*needed, "effects")
			})
		})
	}
}

func TestEventsThatEachNeedTheNextOneAreAllHandled(t *testing.T) {
	withPrinter(t, func(_ *testing.T, p *printer) {
		const last = 6
		p.answers(func(e dish) error {
			if e.N < last && !p.printed(e.Table, e.N+1) {
				return errPrinter
			}
			return nil
		})
		p.order(2, 1, last)
		await.Virtual(30 * time.Minute)
		p.want(2*last, "effects")
	})
}

// To the circuit breaker, many keys that wait look like an outage.
func TestNewerEventEndsTheWaitOfOneKeyAmongMany(t *testing.T) {
	testlevel.Long(t)
	withPrinter(t, func(t *testing.T, p *printer) {
		p.answers(func(e dish) error {
			if e.N == 1 && !p.printed(e.Table, 2) {
				return bus.Unavailable(errPrinter)
			}
			return nil
		})
		p.order(19, 1, 1)
		for table := range 2 {
			await.Virtual(3 * time.Minute)
			wmtest.Must(t, p.bus.Publish(t.Context(), dishes, dish{Table: table, N: 2}))
			await.Virtual(2 * time.Minute)
			p.wantTickets(table, 2, 1)
		}
	})
}

func TestEventWithAPermanentErrorIsGivenUpWhileAnotherOfItsKeyWaits(t *testing.T) {
	withPrinter(t, func(_ *testing.T, p *printer) {
		p.answers(func(e dish) error {
			if e.N == 1 {
				return bus.Unavailable(errPrinter)
			}
			return bus.Permanent(errPrinter)
		})
		p.order(2, 1, 3)
		await.Virtual(time.Minute)
		p.want(4, "seambus_parked WHERE state = 'dead' AND attempts = 1")
	})
}

func TestEventMayFailUntilANewerOneIsHandledWithoutOrder(t *testing.T) {
	for name, c := range map[string]struct {
		attempts int
		err      error
	}{
		"many attempts":    {1000, errPrinter},
		"the last attempt": {2, errPrinter},
		"a short delay":    {1000, bus.RetryAfter(errPrinter, 3*time.Second)},
		"a long delay":     {2, bus.RetryAfter(errPrinter, 5*time.Second)},
		"unavailable":      {1000, bus.Unavailable(errPrinter)},
	} {
		t.Run(name, func(t *testing.T) {
			inKitchens(t, func(t *testing.T, k *kitchen) {
				var newer atomic.Bool
				b := k.start(t.Context(), func(e dish) error {
					if e.N == 0 && !newer.Load() {
						return c.err
					}
					newer.Store(true)
					return nil
				}, everyTenSeconds(c.attempts))
				for n := range 2 {
					wmtest.Must(t, b.Publish(t.Context(), dishes, dish{N: n}))
					await.Virtual(time.Second)
				}
				if await.Virtual(30 * time.Second); k.ordered {
					k.want(0, "effects WHERE n = 0")
				} else {
					k.want(2, "effects")
				}
			})
		})
	}
}

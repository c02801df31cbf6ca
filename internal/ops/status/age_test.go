package status

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// shop has an outbox, and a group on a broker that only counts. The test says which events arrive.
type shop struct {
	t       *testing.T
	db      *sql.DB
	in      *inbox.Inbox
	tr      *memory.Transport
	broker  countOnly
	service fleet.Service
	watcher *Watcher
	fails   atomic.Bool // the handler asks for a delay
}

// withShop runs fn when the group has just begun. The outbox has before rows from an hour earlier.
func withShop(t *testing.T, before int, fn func(s *shop)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &shop{t: t, db: dialecttest.SQLite(t).Migrated(t, dialect.SetInbox, dialect.SetOutbox), tr: memory.New()}
		defer s.tr.Close()
		op, err := outbox.NewOperator(s.db)
		must(t, err)
		s.in, err = inbox.New(s.db)
		must(t, err)
		s.service = fleet.Service{
			Broker:   owned(&s.broker),
			Inbox:    fleet.InboxOf(s.in),
			Outboxes: []*fleet.Outbox{{Open: fleet.OutboxOf(op).Open}},
		}
		s.watcher = NewWatcher([]fleet.Service{s.service})
		for seq := range before {
			s.publish(seq+1, "order.placed")
		}
		await.Virtual(time.Hour)
		defer s.serve("mail")()
		fn(s)
	})
}

// serve starts a group, and takes a second.
func (s *shop) serve(group string) (stop func()) {
	b, err := bus.New(s.tr, bus.WithInbox(s.in))
	must(s.t, err)
	bus.Handle(b, event.NewTopic("orders", placed{}), group, func(context.Context, placed) error {
		if s.fails.Load() {
			return bus.RetryAfter(errors.New("down"), time.Hour)
		}
		return nil
	}, bus.WithIgnoreUnknown())
	go b.Run(s.t.Context())
	<-b.Ready()
	await.Virtual(time.Second)
	return func() { must(s.t, b.Shutdown(s.t.Context())) }
}

func (s *shop) exec(text string, args ...any) {
	s.t.Helper()
	_, err := s.db.Exec(text, args...)
	must(s.t, err)
}

func (s *shop) publish(seq int, kind string) {
	s.t.Helper()
	s.exec(`INSERT INTO seambus_outbox (seq, event_id, source, topic, type, created_at, published_at, state) VALUES (?1, ?2, 'shop', 'orders', ?3, ?4, ?4, 3)`,
		seq, strconv.Itoa(seq), kind, time.Now().UnixMicro())
}

func placedMessage(seq int) *message.Message {
	return (&event.Envelope{ID: strconv.Itoa(seq), Source: "shop", Type: "order.placed", PartitionKey: "a", Data: []byte("{}")}).Message()
}

func (s *shop) arrive(seq int) {
	s.t.Helper()
	must(s.t, s.tr.Publisher().Publish("orders", placedMessage(seq)))
	await.Virtual(time.Second)
}

// flow takes a second.
func (s *shop) flow(seq int) {
	s.t.Helper()
	s.publish(seq, "order.placed")
	s.arrive(seq)
}

// otherTopic adds rows of a topic that the group does not read.
func (s *shop) otherTopic(first, last int) {
	s.t.Helper()
	s.exec(`WITH RECURSIVE n(i) AS (SELECT ?1 UNION ALL SELECT i + 1 FROM n WHERE i < ?2)
INSERT INTO seambus_outbox (seq, event_id, topic, type, created_at, published_at, state) SELECT i, 'x' || i, 'other', 'x', ?3, ?3, 3 FROM n`,
		first, last, time.Now().UnixMicro())
}

// want checks a reading at this lag. Its first problem must have the text.
func (s *shop) want(lag int64, want, text string) {
	s.t.Helper()
	if s.broker.lag = lag; lag == noCount { // the reports of such a group have no lag either
		s.exec(`UPDATE seambus_rates SET shares = replace(shares, '"lags"', '"none"')`)
	}
	r := s.watcher.Look(s.t.Context())
	if got := summary(r); got != want || text != "" && !strings.Contains(r.Problems[0].Text, text) {
		s.t.Errorf("got %q with %v, want %q with %q", got, r.Problems, want, text)
	}
}

func TestOneLateKeyHasItsRealAgeWhileOtherKeysFlow(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.publish(1, "order.noted") // ignored
		s.flow(2)
		s.publish(3, "order.placed")
		s.flow(4)
		s.want(1, "fine {1 1s 1}", "")
		await.Virtual(211 * time.Second)
		s.flow(5)
		s.want(1, "warning behind {1 3m33s 1}", "")
		s.watcher = NewWatcher([]fleet.Service{s.service})
		s.want(1, "warning behind {1 3m33s 1}", "")
		s.arrive(3)
		s.want(0, "fine {0 0s 1}", "")
	})
}

func TestALostEventIsLateAlthoughTheBrokerCountsNothing(t *testing.T) {
	withShop(t, 2, func(s *shop) {
		s.flow(3)
		s.publish(4, "order.noted") // ignored
		await.Virtual(200 * time.Second)
		s.want(0, "fine {0 0s 1}", "")
		s.publish(5, "order.placed")
		await.Virtual(200 * time.Second)
		s.want(0, "critical stalled {0 3m20s 1}", "may also be lost")
		s.arrive(5)
		s.want(0, "fine {0 0s 1}", "")

		s.exec(`DELETE FROM seambus_inbox`) // as the sweep does
		s.exec(`UPDATE seambus_outbox SET created_at = created_at - ?1, published_at = published_at - ?1`, (2 * inboxstore.DefaultRetention).Microseconds())
		s.watcher = NewWatcher([]fleet.Service{s.service})
		s.want(0, "fine {0 0s 1}", "")
		s.service.Outboxes = nil
		s.watcher = NewWatcher([]fleet.Service{s.service})
		s.want(0, "fine {0 0s 1}", "")
	})
}

func TestTheEventsOfAPausedGroupExplainTheCount(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.flow(1)
		_, err := s.in.Pause(s.t.Context(), inbox.Pause{Group: "mail", Topic: "orders", By: "ada", Why: "test"})
		must(t, err)
		await.Virtual(time.Second)
		s.publish(2, "order.placed")
		await.Virtual(5 * time.Second)
		s.want(1, "warning paused {1 5s 1}", "")
	})
}

func TestAFreshEventDoesNotExplainAMessageThatHangs(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.flow(1)
		s.want(1, "unknown unknown {1 -1ns 1}", "Add the configuration of each producer, if one is missing. Otherwise check again")
		s.publish(2, "order.placed")
		s.want(2, "unknown unknown {2 -1ns 1}", "Add the configuration of each producer")
	})
}

func TestEventsThatPassDuringAReadingLeaveTheAgeKnown(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.flow(1)
		s.broker.next = []int64{1, 2}
		s.want(0, "fine {0 0s 1}", "")

		s.publish(2, "order.placed")
		s.publish(3, "order.noted") // ignored, but it waits behind the other one
		await.Virtual(5 * time.Second)
		s.want(2, "fine {2 5s 1}", "")
		s.arrive(2)

		for seq := 4; seq < 4+busyEvents; seq++ { // handled, but not acknowledged yet
			s.publish(seq, "order.placed")
			must(t, s.tr.Publisher().Publish("orders", placedMessage(seq)))
		}
		await.Virtual(busyTime / 2)
		s.want(3, "fine {3 0s 1}", "")
	})
}

func TestAnOldCountIsComparedWithTheEventsOfItsTime(t *testing.T) {
	withShop(t, 1, func(s *shop) { // one event is older than the group
		const unexplained = "unknown unknown {%d -1ns 1}"
		s.broker.delay = 15 * time.Second
		s.flow(2)
		s.flow(3)
		await.Virtual(10 * time.Second)
		s.want(2, "fine {2 0s 1}", "")
		s.want(2, "fine {2 0s 1}", "") // the next reading has not forgotten them
		s.publish(4, "order.noted")    // ignored
		s.want(3, "fine {3 0s 1}", "")
		s.want(4, fmt.Sprintf(unexplained, 4), "Add the configuration of each producer")
		await.Virtual(s.broker.delay + handlerTime)
		s.want(1, fmt.Sprintf(unexplained, 1), "Add the configuration of each producer")
	})
}

func TestAParkedEventExplainsAnOldCount(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.broker.delay = 15 * time.Second
		s.fails.Store(true)
		s.flow(1)
		await.Virtual(9 * time.Second)
		s.want(1, "fine {2 10s 1}", "")
	})
}

func TestARepairKeepsTheAgeOfAnEventUntilItIsHandled(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.flow(1)
		s.publish(2, "order.placed")
		await.Virtual(193 * time.Second)
		s.fails.Store(true)
		must(t, s.in.Repair(s.t.Context(), "mail", "orders", func(_ context.Context, _ string, add func(*message.Message, string) error) error {
			return add(placedMessage(2), "")
		}, "ada", "test"))
		await.Virtual(27 * time.Second)
		s.want(0, "warning retrying {1 3m40s 1}", "stored by a repair")

		s.exec(`UPDATE seambus_backfills SET position = ''`) // the past events of a backfill are not late
		s.want(0, "fine {1 27s 1}", "")
	})
}

func TestTheAgeIsUnknownWithoutTheOutboxOfEachProducer(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.flow(1)
		s.publish(2, "order.placed")
		s.arrive(99)
		s.want(2, "unknown unknown {2 -1ns 1}", "Add the configuration of each producer")
		s.service.Outboxes = nil
		s.watcher = NewWatcher([]fleet.Service{s.service})
		s.want(2, "unknown unknown {2 -1ns 1}", "Add the configuration of each producer")
	})
}

func TestTheAgeIsUnknownIfTheOutboxDeletesEventsBeforeTheyAreLate(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.flow(1)
		op, err := outbox.New(s.db, s.tr, outbox.WithRetention(time.Minute))
		must(t, err)
		ctx, stop := context.WithCancel(s.t.Context())
		defer synctest.Wait()
		defer stop()
		go op.Run(ctx) // stores the retention
		await.Virtual(time.Second)
		s.want(1, "unknown unknown {1 -1ns 1}", "Raise its retention")
	})
}

func TestEventsFromBeforeTheGroupGiveNoAgeButMayWait(t *testing.T) {
	withShop(t, 2, func(s *shop) {
		s.flow(3)
		s.publish(4, "order.placed")
		await.Virtual(time.Second)
		s.want(2, "unknown unknown {2 -1ns 1}", "before the group began")
		s.want(1, "fine {1 2s 1}", "") // the count leaves no room for them
		s.want(2, "unknown unknown {2 -1ns 1}", "do not account for")
	})
}

func TestAnErasedEventStillShowsSinceWhenAGroupWasServed(t *testing.T) {
	withShop(t, 2, func(s *shop) {
		s.arrive(1)
		eraser, err := outboxstore.OpenEraser(s.t.Context(), s.db, "seambus_")
		must(s.t, err)
		must(s.t, eraser.Erase(s.t.Context(), &outboxstore.Erasure{Topic: "orders", ID: "1", By: "ada", Why: "test"}))
		for range 2 { // the second reading begins at the mark of the first
			s.want(1, "warning behind {1 1h0m2s 1}", "may also be lost")
		}
	})
}

func TestRowsBehindTheMarkCountIfTheyArePublishedLater(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.flow(1)
		s.flow(3)
		s.want(0, "fine {0 0s 1}", "")
		s.publish(2, "order.placed") // a late commit
		s.flow(4)
		s.want(1, "fine {1 1s 1}", "")
		s.arrive(2)

		s.publish(5, "order.placed")
		s.exec(`UPDATE seambus_outbox SET state = 0, published_at = NULL WHERE seq = 5`)
		s.flow(6)
		s.want(0, "fine {0 0s 1}", "")
		s.exec(`UPDATE seambus_outbox SET state = 3, published_at = ? WHERE seq = 5`, time.Now().UnixMicro())
		await.Virtual(2 * time.Second)
		s.want(1, "fine {1 2s 1}", "")
		s.arrive(5)
		s.want(0, "fine {0 0s 1}", "")

		s.publish(7, "order.noted")
		s.want(0, "fine {0 0s 1}", "")
		s.exec(`DELETE FROM seambus_outbox WHERE seq = 7`) // a restore
		s.publish(7, "order.placed")
		s.exec(`UPDATE seambus_outbox SET event_id = 'new' WHERE seq = 7`)
		await.Virtual(3 * time.Second)
		s.want(1, "fine {1 3s 1}", "")
	})
}

func TestAReadingAtItsLimitSaysUnknownAndTheNextOneContinues(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		defer s.serve("stock")() // each group continues at its own place
		s.watcher.mostRows = 2 * scan.Page
		s.otherTopic(1, 3*scan.Page)
		s.publish(3*scan.Page+1, "order.placed")
		await.Virtual(time.Second)
		s.want(1, "unknown unknown unknown {1 -1ns 1} {1 -1ns 1}", "too many rows")
		s.want(1, "fine {1 1s 1} {1 1s 1}", "")

		// Behind a late event the search ends, however many rows follow.
		await.Virtual(4 * time.Minute)
		s.otherTopic(3*scan.Page+2, 9*scan.Page)
		s.want(1, "critical stalled stalled {1 4m1s 1} {1 4m1s 1}", "")
	})
}

func TestASearchThatTimesOutDoesNotClaimTooManyRows(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.flow(1)
		open, calls := s.service.Outboxes[0].Open, 0
		s.service.Outboxes[0].Open = func(ctx context.Context) (*outbox.Operator, error) {
			if calls++; calls > 1 { // the first call is for the outbox's own status
				<-ctx.Done()
			}
			return open(ctx)
		}
		s.watcher = NewWatcher([]fleet.Service{s.service})
		s.want(1, "unknown unknown {1 -1ns 1}", "timed out")
	})
}

// noCount is the lag of a broker that tells nothing, as a Pub/Sub of Watermill does.
const noCount = -1

func TestOutboxesGiveTheLagOfABrokerThatCannotCount(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		s.want(noCount, "fine {0 0s 1}", "")
		s.flow(1)
		s.publish(2, "order.noted") // ignored
		s.want(noCount, "fine {0 0s 1}", "")
		s.publish(3, "order.placed")
		s.publish(4, "order.placed")
		await.Virtual(5 * time.Second)
		s.want(noCount, "fine {2 5s 1}", "")
		await.Virtual(3 * time.Minute)
		s.want(noCount, "critical stalled {2 3m5s 1}", "may also be lost")
		s.arrive(3)
		s.arrive(4)
		s.want(noCount, "fine {0 0s 1}", "")
	})
}

func TestABrokerThatCannotCountIsUnknownWithoutEachProducer(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		const unknown, remedy = "unknown unknown {-1 -1ns 1}", "Add the configuration of each producer"
		s.arrive(99)
		s.want(noCount, unknown, remedy)
		await.Virtual(time.Hour) // the group may have stalled since then
		s.want(noCount, unknown, remedy)
		s.flow(1)
		s.arrive(98)
		s.want(noCount, unknown, remedy)
		s.service.Outboxes = nil
		s.watcher = NewWatcher([]fleet.Service{s.service})
		s.want(noCount, unknown, remedy)
	})
}

func TestWithoutACountEventsFromBeforeTheGroupMayWaitUntilALaterOneArrives(t *testing.T) {
	withShop(t, 2, func(s *shop) {
		s.want(noCount, "unknown unknown {-1 -1ns 1}", "before the group began")
		s.flow(3)
		s.want(noCount, "fine {0 0s 1}", "")
	})
}

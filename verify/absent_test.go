package verify_test

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport"
)

func TestAHealthySagaIsComplete(t *testing.T) {
	bubble(t, func(s *scene) {
		checkout := saga.Saga[int]{Name: "checkout", Steps: []saga.Step[int]{
			saga.Start(orders, changed.PartitionKey, func(_ context.Context, o *saga.Instance[int], _ changed) error {
				o.SetDeadline("payment", time.Now().Add(time.Minute))
				return nil
			}),
			saga.On(orders, viewed.PartitionKey, func(context.Context, *saga.Instance[int], viewed) error { return nil }),
			saga.OnDeadline("payment", func(_ context.Context, o *saga.Instance[int]) error { o.Finish(); return nil }),
		}}
		b, err := bus.New(s.broker, bus.WithInbox(s.in), bus.WithLogger(quiet))
		s.must(err)
		s.must(checkout.Register(b, s.box))
		s.background(b.Run)
		s.await(`SELECT count(*) FROM seambus_retentions WHERE types IS NOT NULL`, "2")
		complete := func(want string) {
			s.Helper()
			if r := s.compare(); summary(r) != want {
				s.Fatalf("want %s: %+v", want, r)
			}
		}
		s.publish("a1")
		complete("complete Applied=1") // no deadline was ever due
		await.Virtual(2 * time.Minute)
		complete("complete Applied=1 Applied=1")
		await.Virtual(time.Minute)
		s.exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(time.Minute))
		s.exec(`DELETE FROM seambus_outbox`)
		complete("complete") // the inbox keeps ids for longer than the outbox keeps rows
	})
}

// behind is a broker on which a message waits for each group.
type behind struct{ transport.Transport }

func (behind) Lag(context.Context, string, string) (int64, error) { return 1, nil }

func TestATopicWithoutRowsIsNotQuietIfItsGroupGetsEvents(t *testing.T) {
	bubble(t, func(s *scene) {
		s.box = s.producer("till", "till_")
		s.services = s.services[:2] // without the till
		s.start()
		s.want("complete")
		s.services[0].Transport = behind{s.broker}
		s.want("unknown", "also name the service")
		s.services[0].Transport = s.broker

		s.publish("a1")
		s.applied("a1")
		s.want("unknown", `events from "till"`)
		s.exec(`DELETE FROM seambus_inbox`)
		s.publish("x1")
		s.await(`SELECT state FROM seambus_parked`, "dead")
		s.want("unknown", "also name the service")
	})
}

func TestAnEventOfAFormerlyIgnoredTypeThatARestoreHasLostIsNotIgnored(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d, inMemory)
		deploy := func() {
			s.start(handleViewed)
			s.await(`SELECT count(*) FROM seambus_retentions WHERE types LIKE '%"viewed":false%'`, "1")
		}
		// An event that still waits may be handled by the next release, so it is not known to be ignored.
		finish := func() {
			s.caughtUp()
			_, err := s.in.Sweep(t.Context())
			s.must(err)
			s.stop()
		}
		s.start()
		s.must(s.record(orders, viewed{"before"}))
		s.publish("a1")
		finish()
		backup := s.column(`SELECT types FROM seambus_retentions`)
		deploy()
		s.want("complete Applied=1 Ignored=1")
		s.must(s.record(orders, viewed{"after"}))
		s.publish("a2")
		finish()

		s.exec(`UPDATE seambus_retentions SET types = $1 {all}`, backup)
		s.exec(`DELETE FROM seambus_inbox WHERE event_id = 'after' {all}`)
		deploy()
		s.want("unknown Applied=2 Ignored=1 Unknown=1", "a restore has lost")
		s.repair(signed, "unknown Applied=2 Ignored=1 Unknown=1 Repaired=1")
		s.await(`SELECT event_id FROM seambus_inbox WHERE partition_key = 'v'`, "after")
		s.want("complete Applied=3 Ignored=1")
	})
}

func TestEventsThatTheOldReleaseIgnoresDuringARolloutAreIgnored(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.exec(`UPDATE seambus_retentions SET types = '{"ignored":{"":false,"changed":false,"viewed":false}}'`) // the new release has started
		s.publish("viewed")
		s.stop()
		s.want("complete Ignored=1")
	})
}

func TestAnEventThatStillWaitedForTheOldReleaseIsNotIgnoredAfterARestore(t *testing.T) {
	bubble(t, func(s *scene) {
		old, err := bus.New(s.broker, bus.WithInbox(s.in), bus.WithLogger(quiet))
		s.must(err)
		bus.Handle(old, orders, "billing", func(context.Context, changed) error { return nil }, bus.Ignore[viewed]())
		stop := s.background(old.Run)
		<-old.Ready()
		s.must(s.record(orders, viewed{"ignored"}))
		await.Virtual(time.Hour)
		stop()

		s.must(s.record(orders, viewed{"waiting"}))
		await.Virtual(time.Hour)
		slow, err := bus.New(s.broker, bus.WithInbox(s.in), bus.WithLogger(quiet))
		s.must(err)
		bus.Handle(slow, orders, "billing", func(context.Context, changed) error { return nil }, bus.Ignore[viewed]())
		s.must(slow.Pause(orders, "billing"))
		stop = s.background(slow.Run)
		await.Virtual(time.Hour)
		stop()
		backup := s.column(`SELECT types FROM seambus_retentions`)

		s.start(handleViewed)
		s.await(`SELECT event_id FROM seambus_inbox`, "waiting")
		s.stop()
		s.exec(`UPDATE seambus_retentions SET types = $1`, backup)
		s.exec(`DELETE FROM seambus_inbox`)
		s.start(handleViewed)
		await.Virtual(time.Hour)
		s.want("unknown Ignored=1 Unknown=1", "a restore has lost")
	})
}

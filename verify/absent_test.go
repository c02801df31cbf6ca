package verify_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport"
)

func TestAHealthySagaIsComplete(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		checkout := saga.Saga[int]{Name: "checkout", Steps: []saga.Step[int]{
			saga.Start(verifytest.Orders, verifytest.Changed.PartitionKey, func(_ context.Context, o *saga.Instance[int], _ verifytest.Changed) error {
				o.SetDeadline("payment", time.Now().Add(time.Minute))
				return nil
			}),
			saga.On(verifytest.Orders, verifytest.Viewed.PartitionKey, func(context.Context, *saga.Instance[int], verifytest.Viewed) error { return nil }),
			saga.OnDeadline("payment", func(_ context.Context, o *saga.Instance[int]) error { o.Finish(); return nil }),
		}}
		b, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(verifytest.Quiet))
		s.Must(err)
		s.Must(checkout.Register(b, s.Outbox))
		s.Background(b.Run)
		s.Await(`SELECT count(*) FROM seambus_retentions WHERE types IS NOT NULL`, "2")
		complete := func(want string) {
			s.Helper()
			if r := s.Compare(); verifytest.Summary(r) != want {
				s.Fatalf("want %s: %+v", want, r)
			}
		}
		s.Publish("a1")
		complete("complete Applied=1") // no deadline was ever due
		await.Virtual(2 * time.Minute)
		complete("complete Applied=1 Applied=1")
		await.Virtual(time.Minute)
		s.Exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(time.Minute))
		s.Exec(`DELETE FROM seambus_outbox`)
		complete("complete") // the inbox keeps ids for longer than the outbox keeps rows
	})
}

// behind is a broker on which a message waits for each group.
type behind struct{ transport.Transport }

func (behind) Lag(context.Context, string, string) (int64, error) { return 1, nil }

// uncounted is a broker whose lag cannot be read.
type uncounted struct {
	transport.Transport

	err error
}

func (u uncounted) Lag(context.Context, string, string) (int64, error) { return 0, u.err }

func TestATopicWithoutRowsIsNotCompleteIfItsBrokerFails(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Services[0].Transport = uncounted{s.Broker, errors.New("UNKNOWN_TOPIC_ID")}
		s.Want("unknown", "UNKNOWN_TOPIC_ID")
		s.Services[0].Transport = uncounted{s.Broker, errors.ErrUnsupported}
		s.Want("complete")
	})
}

func TestATopicWithoutRowsIsNotQuietIfItsGroupGetsEvents(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Outbox = s.Producer("till", "till_")
		s.Services = s.Services[:2] // without the till
		s.Start()
		s.Want("complete")
		s.Services[0].Transport = behind{s.Broker}
		s.Want("unknown", "also name the service")
		s.Services[0].Transport = s.Broker

		s.Publish("a1")
		s.Applied("a1")
		s.Want("unknown", `events from "till"`)
		s.Exec(`DELETE FROM seambus_inbox`)
		s.Publish("x1")
		s.Await(`SELECT state FROM seambus_parked`, "dead")
		s.Want("unknown", "also name the service")
	})
}

func TestAnEventOfAFormerlyIgnoredTypeThatARestoreHasLostIsNotIgnored(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := verifytest.NewScene(t, d, inMemory)
		deploy := func() {
			s.Start(handleViewed)
			s.Await(`SELECT count(*) FROM seambus_retentions WHERE types LIKE '%"viewed":false%'`, "1")
		}
		// An event that still waits may be handled by the next release, so it is not known to be ignored.
		finish := func() {
			s.CaughtUp()
			_, err := s.Inbox.Sweep(t.Context())
			s.Must(err)
			s.Stop()
		}
		s.Start()
		s.Must(s.Record(verifytest.Orders, verifytest.Viewed{ID: "before"}))
		s.Publish("a1")
		finish()
		backup := s.Column(`SELECT types FROM seambus_retentions`)
		deploy()
		s.Want("complete Applied=1 Ignored=1")
		s.Must(s.Record(verifytest.Orders, verifytest.Viewed{ID: "after"}))
		s.Publish("a2")
		finish()

		s.Exec(`UPDATE seambus_retentions SET types = $1 {all}`, backup)
		s.Exec(`DELETE FROM seambus_inbox WHERE event_id = 'after' {all}`)
		deploy()
		s.Want("unknown Applied=2 Ignored=1 Unknown=1", "a restore has lost")
		s.Repair(verifytest.Signed, "unknown Applied=2 Ignored=1 Unknown=1 Repaired=1")
		s.Await(`SELECT event_id FROM seambus_inbox WHERE partition_key = 'v'`, "after")
		s.Want("complete Applied=3 Ignored=1")
	})
}

func TestEventsThatTheOldReleaseIgnoresDuringARolloutAreIgnored(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Exec(`UPDATE seambus_retentions SET types = '{"ignored":{"":false,"changed":false,"viewed":false}}'`) // the new release has started
		s.Publish("viewed")
		s.Stop()
		s.Want("complete Ignored=1")
	})
}

func TestAnEventThatStillWaitedForTheOldReleaseIsNotIgnoredAfterARestore(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		old, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(verifytest.Quiet))
		s.Must(err)
		bus.Handle(old, verifytest.Orders, "billing", func(context.Context, verifytest.Changed) error { return nil }, bus.Ignore[verifytest.Viewed]())
		stop := s.Background(old.Run)
		<-old.Ready()
		s.Must(s.Record(verifytest.Orders, verifytest.Viewed{ID: "ignored"}))
		await.Virtual(time.Hour)
		stop()

		s.Must(s.Record(verifytest.Orders, verifytest.Viewed{ID: "waiting"}))
		await.Virtual(time.Hour)
		slow, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(verifytest.Quiet))
		s.Must(err)
		bus.Handle(slow, verifytest.Orders, "billing", func(context.Context, verifytest.Changed) error { return nil }, bus.Ignore[verifytest.Viewed]())
		s.Must(slow.Pause(verifytest.Orders, "billing"))
		stop = s.Background(slow.Run)
		await.Virtual(time.Hour)
		stop()
		backup := s.Column(`SELECT types FROM seambus_retentions`)

		s.Start(handleViewed)
		s.Await(`SELECT event_id FROM seambus_inbox`, "waiting")
		s.Stop()
		s.Exec(`UPDATE seambus_retentions SET types = $1`, backup)
		s.Exec(`DELETE FROM seambus_inbox`)
		s.Start(handleViewed)
		await.Virtual(time.Hour)
		s.Want("unknown Ignored=1 Unknown=1", "a restore has lost")
	})
}

// distant is a broker that needs a second for each count.
type distant struct{ transport.Transport }

func (distant) Lag(context.Context, string, string) (int64, error) {
	await.Work(time.Second)
	return 0, nil
}

func TestBrokerIsAskedAboutQuietTopicsAtTheSameTime(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Want("complete")
		s.Services[0].Transport = distant{s.Broker}
		for _, topic := range []string{"mails", "parcels", "refunds"} {
			s.Services[0].Subscriptions = append(s.Services[0].Subscriptions, transport.Subscription{Topic: topic, Group: "billing"})
		}
		began := time.Now()
		s.Compare()
		if took := time.Since(began); took != 3*time.Second {
			s.Errorf("the comparison took %v, want the time of three counts", took)
		}
	})
}

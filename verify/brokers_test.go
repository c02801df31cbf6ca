package verify_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/verify"
)

func onSQL(t *testing.T, db *sql.DB) transport.Transport {
	tr, err := sqllog.New(t.Context(), db, sqllog.WithMigrate(), sqllog.WithPartitions(2), sqllog.WithLease(time.Hour),
		sqllog.WithCommitInterval(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

func onKafka(t *testing.T, _ *sql.DB) transport.Transport {
	tr, err := kafka.New(t.Context(), strings.Split(testlevel.Server(t, "SEAMBUS_TEST_KAFKA_BROKERS"), ","), kafka.WithPrefix(rand.Text()+"-"),
		kafka.WithTopicCreation(kafka.TopicConfig{Partitions: 2}), kafka.WithCommitInterval(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

func onSQS(t *testing.T, _ *sql.DB) transport.Transport {
	first, _, _ := strings.Cut(testlevel.Server(t, "SEAMBUS_TEST_SQS_ENDPOINT"), ",")
	endpoint := first[strings.Index(first, "=")+1:] // without the emulator's name
	client := awssqs.NewFromConfig(aws.Config{
		Region: "us-east-1", BaseEndpoint: &endpoint, Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
	})
	tr, err := sqs.New(client, sqs.WithPrefix(rand.Text()+"-"), sqs.WithCreate(), sqs.WithSoleGroup("billing"), sqs.WithLongPoll(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

func (s *scene) caughtUp() {
	s.Helper()
	await.That(s, "lag is 0", func() bool {
		n, err := s.broker.(transport.Lagger).Lag(s.Context(), "orders", "billing")
		return err == nil && n == 0
	})
}

// underLoad compares while events keep coming. Only the given number may be missing.
func (s *scene) underLoad(missing int64) {
	var producing sync.WaitGroup
	more := make(chan struct{}, 8)
	producing.Go(func() {
		n := 0
		for range more {
			n++
			if err := s.record(orders, changed{fmt.Sprint("l", n)}, changed{fmt.Sprint("m", n)}); err != nil {
				s.Error(err)
			}
		}
	})
	defer producing.Wait()
	defer close(more)
	s.options.Progress = func(string, string, int64, int64) { more <- struct{}{} }
	for range 6 {
		if g := s.compare().Groups[0]; g.Missing != missing || g.Orphans != 0 {
			s.Fatalf("want %d missing: %+v", missing, g)
		}
	}
}

func TestLostEventsAreToldFromWaitingOnesAndRepaired(t *testing.T) {
	t.Parallel()
	story := func(s *scene) {
		s.start()
		s.publish("a1 a2! a3 a4! b1 r1 viewed x1 x2 s2 s1")
		s.caughtUp()
		s.stop()
		for _, text := range []string{`seambus_inbox WHERE event_id = 'r1'`, `effects WHERE id = 'r1'`} { // as by a restore
			s.exec(`DELETE FROM ` + text + ` {all}`)
		}
		s.publish("b2 b3! b4 _1!")
		const rest = " Dead=1 Held=1 Stale=1 Ignored=1"
		const before, ids = "missing Applied=4 OnItsWay=2" + rest + " Missing=5 Overtaken=1", " a2< a4 r1 b3 _1"
		s.want(before + ids)
		s.repair(verify.Order{DryRun: true}, before+" Repaired=3 Refused=2"+ids)
		s.repair(signed, before+" Repaired=3 Refused=2"+ids)
		s.repair(verify.Order{By: "ada", Why: "test", OutOfOrder: true}, "missing Applied=4 OnItsWay=5"+rest+" Missing=2 Overtaken=1 Repaired=2 a2< a4")
		s.repair(signed, "waiting Applied=4 OnItsWay=7"+rest)
		s.await(`SELECT event_id FROM seambus_audit WHERE action = 'repair' AND who = 'ada' ORDER BY seq`, "r1 b2 b3 _1 a2 a4")
		s.start()
		s.caughtUp()
		s.applied("a1 a3 a2 a4 b1 b2 b3 b4 r1 s2 _1")
		s.want("waiting Applied=11" + rest)

		s.exec(`DELETE FROM seambus_outbox WHERE event_id = 'b4' {all}`)
		s.want("missing Applied=10" + rest + " Orphans=1")
		s.exec(`DELETE FROM seambus_inbox WHERE event_id = 'b4' {all}`)
		s.options.Since = time.Now().Add(-time.Hour)
		s.publish("c1!")
		s.underLoad(1)
	}
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { story(newScene(t, d, onSQL)) })
	t.Run("kafka", func(t *testing.T) {
		t.Parallel()
		story(newScene(t, dialecttest.SQLite(t), onKafka))
	})
}

func TestARepairOnSQSGivesAllThatTheGroupLacks(t *testing.T) {
	t.Parallel()
	s := newScene(t, dialecttest.SQLite(t), onSQS)
	s.start()
	s.publish("a1")
	s.applied("a1")
	s.stop()
	s.publish("a2! a3 b1")
	s.repair(signed, "waiting Applied=1 Unknown=3 Repaired=3")
	s.start()
	s.publish("a4 b2")
	s.applied("a1 a2 a3 a4 b1 b2")
	s.want("complete Applied=6")
}

// opaque is a broker that does not show its messages. Its count is always wrong.
type opaque struct{ lossy }

func (opaque) Lag(context.Context, string, string) (int64, error) { return 100, nil }

func opaqueBubble(t *testing.T, fn func(*scene)) {
	bubble(t, func(s *scene) {
		s.services[0].Transport = opaque{lossy{Transport: s.broker}}
		fn(s)
	})
}

func TestOnAnOpaqueBrokerOnlyALaterEventProvesALoss(t *testing.T) {
	opaqueBubble(t, func(s *scene) {
		s.start()
		s.publish("a1 b1! c1!")
		s.publish("b2")
		s.applied("a1 b2")
		const found = "missing Applied=2 Missing=1 Unknown=1 Overtaken=1"
		s.want(found+" b1<", "does not show which events wait")
		s.repair(signed, found+" Repaired=1 Refused=1 b1<")
		s.applied("a1 b2 c1")
	})
}

func TestARepairOnAnOpaqueBrokerIncludesTheLatestEvents(t *testing.T) {
	opaqueBubble(t, func(s *scene) {
		s.start()
		s.stop()
		s.publish("a1! a2 b1")
		s.repair(verify.Order{DryRun: true}, "unknown Unknown=3 Repaired=3")
		s.publish("c1!")
		s.repair(signed, "waiting Unknown=4 Repaired=4")
		s.publish("a3 c2")
		s.start()
		s.applied("a1 a2 a3 b1 c1 c2")
		s.want("complete Applied=6")
	})
}

func TestAComparisonOnAnOpaqueBrokerEndsCompleteUnderTraffic(t *testing.T) {
	opaqueBubble(t, func(s *scene) {
		s.start()
		s.stop()
		s.publish("a1")
		// After a second the group handles what waits, and a new event waits again.
		later, arrived := time.Now().Add(time.Second), false
		s.options.Progress = func(string, string, int64, int64) {
			if !arrived && time.Now().After(later) {
				arrived = true
				s.start()
				s.applied("a1")
				s.stop()
				s.publish("a2")
			}
		}
		s.want("complete Applied=1")
	})
}

func TestARepairOnAnOpaqueBrokerDoesNotOvertakeAnEventFromBeforeTheGroup(t *testing.T) {
	opaqueBubble(t, func(s *scene) {
		s.publish("a1!") // it could as well wait on the broker
		s.start()
		s.stop()
		s.publish("a2 b1")
		r, err := verify.Repair(s.Context(), s.services, s.options, signed)
		s.must(err)
		s.check(r, "unknown Unknown=3 Repaired=1 Refused=1")
		const why = "the group lacks an event of this key from before its first start"
		if got := r.Groups[0].RefusedEvents; len(got) != 1 || got[0].ID != "a2" || got[0].Key != "a" || got[0].Refusal != why {
			s.Errorf("refused: %+v", got)
		}
		s.repair(verify.Order{By: "ada", Why: "test", OutOfOrder: true}, "unknown OnItsWay=1 Unknown=2 Repaired=1")
		s.start()
		s.applied("a2 b1")
	})
}

// peeking is a broker that has nothing left after meanwhile has returned.
type peeking struct {
	transport.Transport
	meanwhile func() error
}

func (p peeking) Peek(context.Context, string, string, func(*message.Message)) error {
	return p.meanwhile()
}

func TestAnEventThatArrivesDuringTheComparisonIsNotMissing(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.stop()
		s.publish("a1")
		s.services[0].Transport = nil
		s.want("unknown Unknown=1", "no connection")
		s.services[0].Transport = peeking{s.broker, func() error { return errors.New("refused") }}
		s.want("unknown Unknown=1", "refused")
		s.services[0].Transport = peeking{s.broker, func() error { s.start(); s.applied("a1"); return nil }}
		s.want("complete Applied=1")
	})
}

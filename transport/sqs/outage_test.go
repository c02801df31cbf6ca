package sqs_test

import (
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	smithyhttp "github.com/aws/smithy-go/transport/http"
	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// outages returns errors of AWS that no message has caused, for example because of a wrong clock.
func outages() map[string]fakeaws.Faults {
	fault := func(err error) fakeaws.Faults { return fakeaws.Faults{Call: func(string) error { return err }} }
	return map[string]fakeaws.Faults{
		"expired credentials":  fault(fakeaws.Error("ExpiredToken", "the security token has expired")),
		"expired token":        fault(fakeaws.Error("ExpiredTokenException", "the security token has expired")),
		"no rights any more":   fault(fakeaws.Error("AccessDenied", "not authorized to perform sqs:ReceiveMessage")),
		"clocks that differ":   fault(fakeaws.Error("RequestTimeTooSkewed", "the difference is too large")),
		"signature of a clock": fault(fakeaws.Error("SignatureDoesNotMatch", "signature not yet current")),
		"request of the past":  fault(fakeaws.Error("RequestExpired", "request has expired")),
		"throttling":           fault(fakeaws.Error("ThrottlingException", "rate exceeded")),
		"500 with a code":      fault(fakeaws.Error("InternalFailure", "sorry")),
		"500 without":          fault(&smithyhttp.ResponseError{Response: &smithyhttp.Response{Response: &http.Response{StatusCode: http.StatusInternalServerError}}, Err: errors.New("boom")}),
		"refused connections":  fault(errors.New("connect: connection refused")),
		"queue deleted":        fault(fakeaws.Error("AWS.SimpleQueueService.NonExistentQueue", "no such queue")),
		"a hanging endpoint":   {Latency: 24 * time.Hour},
	}
}

// During an outage of ten minutes the transport makes few calls, and Ping reports the failure.
// Afterwards no message has a higher receive count.
func TestOutageCostsNoReceiveAndPingReportsIt(t *testing.T) {
	t.Parallel()
	for name, faults := range outages() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := fakeaws.New()
				tr := open(t, b)
				publish(t, tr, keyed("a", "a1"))
				_, msgs := join(t, tr, 4)
				m := expect(t, msgs, "a1")
				if err := tr.Ping(t.Context()); err != nil {
					t.Errorf("before: %v", err)
				}
				b.Inject(faults)
				m.Ack()
				before := total(b)
				await.Virtual(10 * time.Minute)
				calls := total(b) - before
				if calls > 3*200 {
					t.Errorf("%d calls in ten minutes: %v", calls, b.Calls())
				}
				wantError(t, tr.Ping(t.Context()), "receive from queue", queue, "delete from queue", "has failed since 20")
				if got := tr.Incidents(); len(got) != 1 || got[0].Kind != transport.Stall || got[0].Topic != topic || got[0].Group != group {
					t.Errorf("incidents are %v, want the stall of the subscription", got)
				}
				b.Inject(fakeaws.Faults{})
				publish(t, tr, keyed("a", "a2"))
				m = receive(msgs, time.Minute)
				if m == nil || m.UUID != "a2" {
					t.Fatalf("got %v after the outage, want a2 alone: a1 was handled", m)
				}
				if d, _ := transport.FromContext(m.Context()); d.Deliveries != 1 {
					t.Errorf("a2 was received %d times", d.Deliveries)
				}
				m.Ack()
				await.Virtual(2 * time.Minute) // Ping reports a failed call for a minute, and the last one may end after the outage
				if left := b.Left(queue); len(left) > 0 {
					t.Errorf("queue has %v", left)
				}
				if err := tr.Ping(t.Context()); err != nil || tr.Incidents() != nil {
					t.Errorf("after: %v, %v", err, tr.Incidents())
				}
			})
		})
	}
}

// One message group fails many times. The messages of other groups that arrived in the same batch
// must not be received again.
func TestFailingGroupCausesNoSecondReceiveOfOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		tr := open(t, b)
		for n := range 4 {
			for _, key := range []string{"a", "b", "c", "d"} {
				publish(t, tr, keyed(key, fmt.Sprint(key, n)))
			}
		}
		_, msgs := join(t, tr, 1)
		handled := 0
		for failures := 0; handled < 12; {
			m := receive(msgs, time.Minute)
			d, _ := transport.FromContext(m.Context())
			switch {
			case m.UUID[0] == 'a' && failures < 30:
				failures++
				d.SetDelay(time.Second)
				m.Nack()
				continue
			case m.UUID[0] == 'a':
				m.Ack()
				continue
			case d.Deliveries != 1:
				t.Errorf("%s was received %d times", m.UUID, d.Deliveries)
			}
			await.Work(5 * time.Second)
			m.Ack()
			handled++
		}
	})
}

// limited is an event of any size.
type limited struct {
	Text string `json:"text"`
	Key  string `json:"key"`
}

func (limited) EventType() string      { return "limited" }
func (e limited) PartitionKey() string { return e.Key }

// Record refuses an event that no queue accepts, so that the caller can still roll back the
// transaction. The error names the limit.
func TestRecordRefusesWhatSQSCannotCarry(t *testing.T) {
	t.Parallel()
	db, err := sql.Open("sqlite", filepath.Join(t.TempDir(), "outbox.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	topic := event.NewTopic(topic, limited{})
	for name, c := range map[string]struct {
		opts []sqs.Option
		fits int
	}{
		"queue":      {[]sqs.Option{sqs.WithSoleGroup(group)}, 1<<20 - 8192},
		"behind SNS": {[]sqs.Option{sqs.WithFanout(fakeaws.SNS{Broker: fakeaws.New()})}, 256<<10 - 8192},
	} {
		tr := newTransport(t, fakeaws.New(), c.opts...)
		box, err := outbox.New(db, tr, outbox.WithMigrate())
		if err != nil {
			t.Fatal(err)
		}
		record := func(e event.Event) error {
			return box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, e) })
		}
		if err := record(limited{Text: strings.Repeat("x", c.fits)}); err != nil {
			t.Errorf("%s: %d bytes: %v", name, c.fits, err)
		}
		for _, size := range []int{c.fits + 8192, c.fits + 8193, 2 * c.fits} {
			err := record(limited{Text: strings.Repeat("x", size)})
			limit, ok := errors.AsType[*transport.LimitError](err)
			if !errors.Is(err, transport.ErrTooLarge) || !ok || limit.Max != tr.Capabilities().Limits.MessageBytes || limit.Got <= limit.Max {
				t.Errorf("%s: %d bytes: got %v", name, size, err)
			}
			wantError(t, err, "bytes", fmt.Sprint(tr.Capabilities().Limits.MessageBytes))
		}
	}
}

// After the transport has seen a queue with a smaller limit, Record refuses events that exceed it.
func TestRecordRespectsTheLimitOfTheQueue(t *testing.T) {
	t.Parallel()
	db, err := sql.Open("sqlite", filepath.Join(t.TempDir(), "outbox.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	b := fakeaws.New()
	b.MustCreate(queue, map[string]string{"MaximumMessageSize": "65536"})
	tr := newTransport(t, b, sqs.WithSoleGroup(group))
	box, err := outbox.New(db, tr, outbox.WithMigrate())
	if err != nil {
		t.Fatal(err)
	}
	publish(t, tr, keyed("a", "a1"))
	err = box.InTx(t.Context(), func(tx *sql.Tx) error {
		return box.Record(t.Context(), tx, event.NewTopic(topic, limited{}), limited{Text: strings.Repeat("x", 65536)})
	})
	if !errors.Is(err, transport.ErrTooLarge) {
		t.Errorf("got %v, want the queue's limit", err)
	}
}

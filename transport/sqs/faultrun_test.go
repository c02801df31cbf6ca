package sqs_test

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/plainbody"
	"github.com/seambus/seambus/transport/sqs"
)

// stormy injects faults between the client and a server. It throttles 30 % of the calls, answers 5
// % with 500 and loses the answers of 3 %. One call never gets an answer. The server's clock is an
// hour ahead, and calls that are signed with another time are refused.
type stormy struct {
	http.RoundTripper
	hangs int // calls that are still to hang

	mu    sync.Mutex
	rnd   *rand.Rand
	calls int
	did   map[string]int
}

const ahead = time.Hour

var errAnswerLost = errors.New("connection reset by peer")

// fate says what becomes of a call.
func (s *stormy) fate(r *http.Request) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls++
	signed, err := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
	now := time.Now().Add(ahead)
	skewed := err != nil || signed.Before(now.Add(-15*time.Minute)) || signed.After(now.Add(15*time.Minute))
	fate := "passed"
	switch p := s.rnd.Float64(); {
	case skewed:
		fate = "refused for their clock"
	case s.calls >= 10 && s.hangs > 0:
		s.hangs--
		fate = "hung"
	case p < 0.30, s.overdue("throttled"):
		fate = "throttled"
	case p < 0.35, s.overdue("answered with 500"):
		fate = "answered with 500"
	case p < 0.38, s.overdue("lost their answer"):
		fate = "lost their answer"
	}
	s.did[fate]++
	return fate
}

// overdue reports whether chance has not yet chosen a fate, although each run must have it.
func (s *stormy) overdue(fate string) bool { return s.calls >= 10 && s.did[fate] == 0 }

func (s *stormy) RoundTrip(r *http.Request) (*http.Response, error) {
	switch fate := s.fate(r); fate {
	case "hung":
		<-r.Context().Done()
		return nil, r.Context().Err()
	case "refused for their clock":
		return refusal(r, http.StatusForbidden, "RequestTimeTooSkewed"), nil
	case "throttled":
		return refusal(r, http.StatusBadRequest, "ThrottlingException"), nil
	case "answered with 500":
		return refusal(r, http.StatusInternalServerError, "InternalFailure"), nil
	default:
		resp, err := s.RoundTripper.RoundTrip(r)
		if err != nil {
			return nil, err
		}
		if fate == "lost their answer" {
			resp.Body.Close()
			return nil, errAnswerLost
		}
		resp.Header.Set("Date", serverTime())
		return resp, nil
	}
}

func serverTime() string { return time.Now().Add(ahead).UTC().Format(http.TimeFormat) }

func refusal(r *http.Request, status int, code string) *http.Response {
	return &http.Response{
		StatusCode: status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Request: r,
		Header: http.Header{"Date": {serverTime()}, "X-Amzn-Errortype": {code}, "Content-Type": {"application/x-amz-json-1.0"}},
		Body:   io.NopCloser(strings.NewReader(`{"__type":"com.amazonaws.sqs#` + code + `","message":"a bad day"}`)),
	}
}

// With the SDK's real client and all faults of stormy, no message is lost and every key keeps its
// order.
func TestFaultRun(t *testing.T) {
	onEmulators(t, func(t *testing.T, name string, cfg aws.Config) {
		seed := uint64(time.Now().UnixNano())
		t.Logf("seed %d", seed)
		connections := cfg.HTTPClient.(plainbody.Client).Next.(*http.Client).Transport
		way := &stormy{RoundTripper: connections, hangs: 1, rnd: rand.New(rand.NewPCG(seed, 0)), did: make(map[string]int)}
		cfg.HTTPClient = &http.Client{Transport: way}
		// A receive that has lost its answer hides messages for a lease. A lost lease only repeats them.
		tr, err := sqs.New(awssqs.NewFromConfig(cfg), append(emulatorOptions(), sqs.WithSoleGroup(group), sqs.WithLease(3*time.Second))...)
		if err != nil {
			t.Fatal(err)
		}
		keys, each := testlevel.Size(10, 10, 20), testlevel.Size(6, 6, 15)
		run := &faultRun{next: make([]int, keys), rnd: rand.New(rand.NewPCG(seed, 1)), left: keys * each}
		topic := fresh()
		var msgs <-chan *message.Message
		for tries := 0; msgs == nil; tries++ { // a start may fail while faults are injected, and is repeated
			sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group, Concurrency: 16})
			if err != nil {
				t.Fatal(err)
			}
			if msgs, err = sub.Subscribe(t.Context(), topic); err != nil && tries > 20 {
				t.Fatal(err)
			}
		}
		var working sync.WaitGroup
		var closed atomic.Bool
		for range 16 {
			working.Go(func() {
				for m := range msgs {
					run.handle(m)
				}
			})
		}
		for k := range keys {
			working.Go(func() {
				for n := 0; n < each && !closed.Load(); {
					if err := tr.Publisher().Publish(topic, keyed(fmt.Sprint(k), fmt.Sprintf("%d/%d", k, n))); err == nil {
						n++
					}
				}
			})
		}
		if !await.Until(run.finished) {
			t.Error("some messages did not arrive")
		}
		closed.Store(true)
		if err := tr.Close(); err != nil {
			t.Error(err)
		}
		working.Wait()
		t.Logf("%d calls: %v", way.calls, way.did)
		t.Logf("%d messages: lost %d, out of order %d, again without a failure %d", keys*each, run.left, run.disordered, run.again)
		if run.left > 0 || run.disordered > 0 {
			t.Error("a promise was broken")
		}
		for _, fate := range []string{"refused for their clock", "hung", "throttled", "answered with 500", "lost their answer"} {
			if way.did[fate] == 0 {
				t.Errorf("no calls were %s: this fault was not tested", fate)
			}
		}
	})
}

// faultRun is what handlers saw.
type faultRun struct {
	mu                sync.Mutex
	rnd               *rand.Rand
	next              []int // by key
	left              int
	disordered, again int
}

func (f *faultRun) finished() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.left == 0
}

func (f *faultRun) handle(m *message.Message) {
	var k, n int
	_, err := fmt.Sscanf(m.UUID, "%d/%d", &k, &n)
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case err != nil || n > f.next[k]:
		f.disordered++
	case n < f.next[k]:
		f.again++
	case f.rnd.IntN(20) == 0:
		m.Nack()
		return
	default:
		f.next[k]++
		f.left--
	}
	m.Ack()
}

// A message may be acked while a call to extend its lease runs. SQS then refuses the extension.
// This is not a lost lease and must not log a warning.
func TestExtensionAfterTheAckLogsNoWarning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		b := fakeaws.New()
		tr := open(t, b, sqs.WithLogger(slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{Level: slog.LevelWarn}))))
		sub, msgs := join(t, tr, 4)
		publish(t, tr, keyed("a", "a1"))
		m := expect(t, msgs, "a1")
		extending := make(chan struct{})
		var once sync.Once
		b.Inject(fakeaws.Faults{Call: func(op string) error {
			if op == visibility {
				once.Do(func() {
					close(extending)
					await.Work(3 * time.Second) // before it takes effect
				})
			}
			return nil
		}})
		<-extending
		m.Ack()
		await.Virtual(time.Minute)
		if err := sub.Close(); err != nil {
			t.Error(err)
		}
		if strings.Contains(said.String(), "lease") {
			t.Errorf("it said: %s", said.String())
		}
	})
}

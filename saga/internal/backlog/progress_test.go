package backlog_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/saga/internal/backlog"
	"github.com/seambus/seambus/transport"
)

// busy is a broker that only counts, and is never empty.
type busy struct {
	silent

	lag     int64
	members int
}

func (b busy) Inspect(context.Context, string, string) (transport.GroupState, error) {
	return transport.GroupState{Lag: b.lag, Oldest: -1, Members: b.members}, nil
}

// member returns a reader that measures its progress until stop is called, or the test ends.
func member(t *testing.T, in *inboxstore.QueueReader, broker transport.Transport) (r *backlog.Reader, stop func()) {
	r = readerOf(in, broker)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { r.Measure(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return r, stop
}

// serve lets active finish a new event each second, until the deadline is free for asking or limit has
// passed. It reports whether the deadline is free.
func serve(t *testing.T, active, asking *backlog.Reader, deadline time.Time, limit time.Duration) bool {
	t.Helper()
	for range limit / time.Second {
		await.Virtual(time.Second)
		deliver(active, time.Now())(true)
		if !waits(t, asking, deadline) {
			return true
		}
	}
	return false
}

// One member has prefetched 100 events, and another one holds the deadline. The answer is the third event
// of its key, so many later events run before it.
func TestDeadlineOnABusyTopicFollowsAPrefetchedAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lag = 100
		in, broker := newInbox(t), busy{lag: lag, members: 1}
		active, _ := member(t, in, broker)
		standby, _ := member(t, in, broker)
		lanes, deadline := partition.NewLanes[time.Time](partition.LanesConfig{}), time.Now()
		early := 3
		for range early {
			must(t, lanes.TryAdd("7", deadline.Add(-time.Second)))
		}
		await.Virtual(time.Second)
		for n := 0; waits(t, standby, deadline); n++ {
			if n > 5*lag { // three rounds for the answer, and two for the proof
				t.Fatal("the deadline still waits")
			}
			for lanes.Len() < lag {
				must(t, lanes.TryAdd(fmt.Sprint(n, "-", lanes.Len()), time.Now()))
			}
			taken, err := lanes.Take(t.Context())
			must(t, err)
			ended := deliver(active, taken.Item)
			await.Virtual(time.Second)
			ended(true)
			taken.Done()
			if taken.Key == "7" {
				early--
			}
		}
		if early > 0 {
			t.Errorf("the deadline overtakes %d events", early)
		}
	})
}

func TestDeadlineOnABusyTopicWaitsForAnAnswerThatRunsOrIsRetried(t *testing.T) {
	t.Parallel()
	for name, fails := range map[string]bool{"runs": false, "is retried": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				in, broker, deadline := newInbox(t), busy{lag: 3, members: -1}, time.Now()
				fast, _ := member(t, in, broker)
				slow, _ := member(t, in, broker)
				ended := deliver(slow, deadline.Add(-time.Second))
				if fails {
					ended(false)
				}
				if serve(t, fast, fast, deadline, 3*time.Minute) {
					t.Fatal("the deadline overtakes the answer")
				}
				ended(true)
				if !serve(t, fast, fast, deadline, 90*time.Second) {
					t.Error("the deadline still waits")
				}
			})
		})
	}
}

func TestFailedAnswerThatAnotherMemberHasHandledHoldsNoDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, _ := member(t, newInbox(t), busy{lag: 3, members: 1})
		deadline := time.Now()
		r.Delivered("payments", &event.Envelope{Source: "bank", ID: "handled", Time: deadline.Add(-time.Second)})(false)
		if !serve(t, r, r, deadline, 30*time.Second) {
			t.Error("the deadline still waits")
		}
	})
}

// The member dies before it has reported the answer. The broker hides the answer for 30 seconds.
func TestDeadlineOnABusyTopicWaitsForTheEventsOfADeadMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in, broker, deadline := newInbox(t), busy{lag: 3, members: -1}, time.Now()
		survivor, _ := member(t, in, broker)
		if serve(t, survivor, survivor, deadline, 45*time.Second) {
			t.Fatal("the deadline runs before the answer can have come again")
		}
		dying, kill := member(t, in, broker)
		deliver(dying, deadline.Add(-time.Second))
		await.Virtual(6 * time.Second)
		kill()
		if !serve(t, survivor, survivor, deadline, 70*time.Second) {
			t.Error("the report of a dead member holds the deadline")
		}
	})
}

func TestMemberWithFewEventsHoldsNoDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in, broker, deadline := newInbox(t), busy{lag: 20, members: -1}, time.Now()
		fast, _ := member(t, in, broker)
		quiet, _ := member(t, in, broker)
		for range 4 {
			await.Virtual(time.Second)
			deliver(quiet, time.Now())(true)
			if serve(t, fast, fast, deadline, 30*time.Second) {
				return
			}
		}
		t.Error("the deadline still waits")
	})
}

// The answer is the last of eight events of its key. No event has a time of its own.
func TestDeadlineFollowsAnswersWithoutATime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		key    string
		format func(time.Time) string
		runs   bool // although the topic is never empty
	}{
		"no timestamp": {"other", time.Time.String, false},
		"RabbitMQ":     {"amqp_timestamp", func(at time.Time) string { return at.Format(time.RFC3339) }, true},
		"SQS":          {"SentTimestamp", func(at time.Time) string { return strconv.FormatInt(at.UnixMilli(), 10) }, true},
		"future":       {"amqp_timestamp", func(at time.Time) string { return at.Add(time.Hour).Format(time.RFC3339) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const lag = 20
				r, _ := member(t, newInbox(t), busy{lag: lag, members: 1})
				lanes, deadline := partition.NewLanes[time.Time](partition.LanesConfig{}), time.Now().Add(time.Second)
				early := 8
				for range early {
					must(t, lanes.TryAdd("7", time.Now()))
				}
				await.Virtual(2 * time.Second)
				for n := 0; n < 12*lag && waits(t, r, deadline); n++ {
					for lanes.Len() < lag {
						must(t, lanes.TryAdd(fmt.Sprint(n, "-", lanes.Len()), time.Now()))
					}
					taken, err := lanes.Take(t.Context())
					must(t, err)
					env := backlog.Timed(&event.Envelope{Source: "bank", ID: strconv.Itoa(n)}, map[string]string{c.key: c.format(taken.Item)})
					ended := r.Delivered("payments", env)
					await.Virtual(time.Second)
					ended(true)
					taken.Done()
					if taken.Key == "7" {
						early--
					}
				}
				if runs := !waits(t, r, deadline); early > 0 || runs != c.runs {
					t.Errorf("the deadline runs: %v, with %d earlier events left", runs, early)
				}
			})
		})
	}
}

// At first the consumer of the topic reports nothing.
func TestReasonSaysThatNoProcessReportsProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, _ := member(t, newInbox(t), busy{lag: 2, members: 1})
		deadline := time.Now()
		for _, want := range []bool{true, false} {
			v, err := r.Read(t.Context(), time.Now())
			must(t, err)
			if reason := v.Blocks("7", deadline, 0); reason == "" || strings.Contains(reason, "no process reports progress") != want {
				t.Errorf("the reason to wait is %q", reason)
			}
			deliver(r, deadline.Add(-time.Second))
			await.Virtual(10 * time.Second)
		}
	})
}

func TestDeadlineAllowsForACountThatIs15SecondsOld(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		broker transport.Transport
		wait   time.Duration
	}{
		"empty":         {counting{silent: late()}, 15 * time.Second},
		"young backlog": {aging{counting: counting{silent: late(), lag: 1}}, 15 * time.Second},
		"busy":          {busy{silent: late(), lag: 1, members: 1}, 26 * time.Second}, // the next round, and two more
	} {
		synctest.Test(t, func(t *testing.T) {
			r, _ := member(t, newInbox(t), c.broker)
			serve(t, r, r, time.Now().Add(time.Hour), time.Minute)
			deadline := time.Now().Add(-time.Millisecond)
			waits(t, r, deadline)
			serve(t, r, r, deadline, time.Minute)
			if waited := time.Since(deadline).Round(time.Second); waited != c.wait {
				t.Errorf("%s: the deadline has waited for %v, want %v", name, waited, c.wait)
			}
		})
	}
}

// SQS may need a minute to count an event, and does not tell how many members a group has.
func TestDeadlineOnABusyTopicOfSQSWaitsAboutTwoMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, _ := member(t, newInbox(t), busy{silent: silent{lagDelay: time.Minute}, lag: 1, members: -1})
		serve(t, r, r, time.Now().Add(time.Hour), 3*time.Minute)
		deadline := time.Now().Add(-time.Millisecond)
		waits(t, r, deadline)
		serve(t, r, r, deadline, 3*time.Minute)
		if waited := time.Since(deadline); waited < 2*time.Minute || waited > 2*time.Minute+15*time.Second {
			t.Errorf("the deadline has waited for %v, want 2m to 2m15s", waited)
		}
	})
}

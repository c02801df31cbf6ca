package consume

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
)

// failingStore counts the attempts of two events in a database that can be down.
type failingStore struct {
	Database

	counts map[Key]*atomic.Int64
	up     atomic.Pointer[chan struct{}] // closed at the end of the outage

	step     int64 // what Begin adds
	beginErr error
}

var owingKeys = []Key{{Group: "billing", ID: "1"}, {Group: "mail", ID: "1"}}

func newFailingStore(step int64, beginErr error) *failingStore {
	s := &failingStore{counts: map[Key]*atomic.Int64{owingKeys[0]: {}, owingKeys[1]: {}}, step: step, beginErr: beginErr}
	s.goDown()()
	return s
}

func (s *failingStore) goDown() (comeBack func()) {
	up := make(chan struct{})
	s.up.Store(&up)
	return func() { close(up) }
}

func (s *failingStore) Begin(_ context.Context, k Key) (int, error) {
	return int(s.counts[k].Add(s.step)), s.beginErr
}
func (*failingStore) Forget(context.Context, Key) error { return nil }

func (s *failingStore) Interrupted(_ context.Context, k Key) ([]event.Failure, int, error) {
	return nil, int(s.counts[k].Load()), nil
}

func (s *failingStore) GiveBack(_ context.Context, k Key) error {
	select {
	case <-*s.up.Load():
		s.counts[k].Add(-1)
		return nil
	default:
		return errors.New("connection refused")
	}
}

func (s *failingStore) Await(context.Context, func(error)) { <-*s.up.Load() }

func TestAttemptIsGivenBackOnceWhenTheDatabaseReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newFailingStore(1, nil)
		counter, policy := NewCounter[Key](store), &Policy{Backoff: Backoff{MaxAttempts: 1}}
		go counter.Repay(t.Context(), store)
		begin := func(k Key) *Attempt {
			a := &Attempt{Key: k}
			if err := counter.Begin(t.Context(), policy, a); err != nil || a.Number != 1 {
				t.Fatalf("%s: the attempt has the number %d and the error %v, want 1", k.Group, a.Number, err)
			}
			return a
		}
		for outage := range 2 {
			comeBack := store.goDown()
			for _, k := range owingKeys {
				begin(k).End(t.Context(), Verdict{Action: Release})
			}
			await.Virtual(time.Hour)
			comeBack()
			synctest.Wait()
			for k, count := range store.counts {
				if n := count.Load(); n != 0 {
					t.Errorf("%s, outage %d: another process would see %d attempts", k.Group, outage+1, n)
				}
			}
		}
	})
}

func TestCountWithoutAnAnswerIsGivenBackOnlyIfItHasTakenEffect(t *testing.T) {
	t.Parallel()
	for step := range int64(2) {
		store := newFailingStore(step, errors.New("connection reset"))
		store.counts[owingKeys[0]].Store(1) // a real crash
		counter, a := NewCounter[Key](store), Attempt{Key: owingKeys[0]}
		if err := errors.Join(counter.Peek(t.Context(), &a), counter.Begin(t.Context(), new(Policy), &a)); !IsUncounted(err) {
			t.Fatalf("got %v, want an error that costs no attempt", err)
		}
		again := Attempt{Key: a.Key}
		if err := counter.Peek(t.Context(), &again); err != nil || again.Crashes != 1 {
			t.Errorf("the failed count has added %d: then the event has %d crashes and the error %v, want 1", step, again.Crashes, err)
		}
	}
}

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

// failingStore counts the attempts of one event in a database that can be down.
type failingStore struct {
	Database

	count atomic.Int64
	up    chan struct{} // closed at the end of the outage

	step     int64 // what Begin adds
	beginErr error
}

func (s *failingStore) Begin(context.Context, Key) (int, error) {
	return int(s.count.Add(s.step)), s.beginErr
}
func (*failingStore) Forget(context.Context, Key) error { return nil }

func (s *failingStore) Interrupted(context.Context, Key) ([]event.Failure, int, error) {
	return nil, int(s.count.Load()), nil
}

func (s *failingStore) GiveBack(context.Context, Key) error {
	select {
	case <-s.up:
		s.count.Add(-1)
		return nil
	default:
		return errors.New("connection refused")
	}
}

func (s *failingStore) Await(context.Context, func(error)) { <-s.up }

func TestAttemptIsGivenBackOnceWhenTheDatabaseReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := &failingStore{up: make(chan struct{}), step: 1}
		counter, policy := NewCounter[Key](store), &Policy{Backoff: Backoff{MaxAttempts: 1}}
		go counter.Repay(t.Context(), store)
		a := Attempt{Key: Key{Group: "billing", ID: "1"}}
		if err := counter.Begin(t.Context(), policy, &a); err != nil {
			t.Fatal(err)
		}
		a.End(t.Context(), Verdict{Action: Release})
		await.Virtual(time.Hour)
		close(store.up)
		synctest.Wait()
		if n := store.count.Load(); n != 0 {
			t.Errorf("another process would see %d attempts", n)
		}
		again := Attempt{Key: a.Key}
		if err := counter.Begin(t.Context(), policy, &again); err != nil || again.Number != 1 {
			t.Errorf("the next attempt has the number %d and the error %v, want 1", again.Number, err)
		}
	})
}

func TestCountWithoutAnAnswerIsGivenBackOnlyIfItHasTakenEffect(t *testing.T) {
	t.Parallel()
	for step := range int64(2) {
		store := &failingStore{up: make(chan struct{}), step: step, beginErr: errors.New("connection reset")}
		close(store.up)
		store.count.Store(1) // a real crash
		counter, a := NewCounter[Key](store), Attempt{Key: Key{Group: "billing", ID: "1"}}
		if err := errors.Join(counter.Peek(t.Context(), &a), counter.Begin(t.Context(), new(Policy), &a)); !IsUncounted(err) {
			t.Fatalf("got %v, want an error that costs no attempt", err)
		}
		again := Attempt{Key: a.Key}
		if err := counter.Peek(t.Context(), &again); err != nil || again.Crashes != 1 {
			t.Errorf("the failed count has added %d: then the event has %d crashes and the error %v, want 1", step, again.Crashes, err)
		}
	}
}

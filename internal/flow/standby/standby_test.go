package standby_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/flow/standby"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestHandoverWaitsForAMemberThatNoticesTheOutageLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var handedOver atomic.Bool
		go func() {
			handedOver.Store(standby.NewSignal(standby.HandOverAfter).AwaitOthers(t.Context(), func(context.Context) (bool, error) {
				second := time.Since(began) / time.Second
				if 65 < second && second < 70 {
					return false, errors.New("the group rebalances")
				}
				return second < 23 || second >= 60, nil // the others notice the outage late, and return after a minute
			}))
		}()
		if await.Virtual(84 * time.Second); handedOver.Load() {
			t.Error("the handover came too early")
		}
		if await.Virtual(4 * time.Second); !handedOver.Load() {
			t.Error("the handover came too late")
		}
	})
}

func TestEachStandbyHasOneCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := standby.NewSignal(standby.HandOverAfter)
		var begun, ended atomic.Int64
		go s.Each(t.Context(), func(ctx context.Context) {
			begun.Add(1)
			context.AfterFunc(ctx, func() { ended.Add(1) })
		})
		for i, step := range []struct {
			on           bool
			begun, ended int64
		}{{false, 0, 0}, {true, 1, 0}, {true, 1, 0}, {false, 1, 1}, {true, 2, 1}} {
			s.Set(step.on)
			synctest.Wait()
			if begun.Load() != step.begun || ended.Load() != step.ended || s.On() != step.on {
				t.Errorf("step %d: %d calls have begun and %d have ended, want %+v", i, begun.Load(), ended.Load(), step)
			}
		}
	})
}

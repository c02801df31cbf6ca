//go:build unix

package nats

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestRequestIsRepeatedOnlyWhileTheClusterMayStillAnswer(t *testing.T) {
	t.Parallel()
	type reply struct {
		after time.Duration
		err   error
	}
	const never = time.Hour
	for name, c := range map[string]struct {
		replies []reply // the last one repeats
		want    reply
	}{
		"dead node":   {[]reply{{after: never}, {}}, reply{after: askAfterSilence}},
		"slow server": {[]reply{{after: 8 * time.Second}}, reply{after: 8 * time.Second}},
		"election":    {[]reply{{err: natsgo.ErrNoResponders}, {err: errNoLeader}, {}}, reply{after: 2 * askAfterElection}},
		"no leader":   {[]reply{{err: errNoLeader}, {after: never}}, reply{callTimeout, errNoLeader}},
		"silence":     {[]reply{{after: never}}, reply{callTimeout, context.DeadlineExceeded}},
		"refusal":     {[]reply{{err: jetstream.ErrStreamNotFound}, {}}, reply{err: jetstream.ErrStreamNotFound}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int32
			began := time.Now()
			_, err := ask(t.Context(), func(ctx context.Context) (any, error) {
				r := c.replies[min(int(calls.Add(1)), len(c.replies))-1]
				if !pause(ctx, r.after) {
					return nil, ctx.Err()
				}
				return nil, r.err
			})
			if took := time.Since(began); took != c.want.after || !errors.Is(err, c.want.err) {
				t.Errorf("%s: got %v after %v, want %v after %v", name, err, took, c.want.err, c.want.after)
			}
		})
	}
}

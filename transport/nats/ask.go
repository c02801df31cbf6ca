package nats

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The waits between the calls of ask.
const (
	askAfterElection = 100 * time.Millisecond
	askAfterSilence  = 500 * time.Millisecond // grows by half each time
	askAtLeastEvery  = 1500 * time.Millisecond
)

// ask returns the first answer that call gets, within callTimeout. call must be safe to repeat, also
// concurrently.
//
// A cluster drops a request that is meant for a dead node, and refuses or drops requests while it
// elects a leader. So ask repeats the call. Earlier calls go on meanwhile (a hedged request), because
// the server may only be slow.
func ask[T any](ctx context.Context, call func(context.Context) (T, error)) (T, error) {
	type answer struct {
		value T
		err   error
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	answers := make(chan answer)
	again := time.NewTimer(0)
	defer again.Stop()
	var refused answer
	for wait := askAfterSilence; ; {
		select {
		case <-again.C:
			calls.Go(func() {
				value, err := call(ctx)
				select {
				case answers <- answer{value, err}:
				case <-ctx.Done():
				}
			})
			again.Reset(wait)
			wait = min(wait*3/2, askAtLeastEvery)
		case a := <-answers:
			if !electing(a.err) {
				return a.value, a.err
			}
			refused = a
			again.Reset(askAfterElection)
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return refused.value, ctx.Err()
			}
			return refused.value, cmp.Or(refused.err, ctx.Err())
		}
	}
}

// clusterUnavailable is the code with which JetStream answers while its cluster has no leader.
const clusterUnavailable = 10008

var errNoLeader = errors.New("it has no leader now")

// electing reports whether err is an answer of a cluster that lacks a leader for the request.
func electing(err error) bool {
	return hasCode(err, clusterUnavailable) || errors.Is(err, errNoLeader) ||
		errors.Is(err, natsgo.ErrNoResponders) || errors.Is(err, jetstream.ErrNoStreamResponse)
}

// hasCode reports whether err is an answer of JetStream with one of these codes.
func hasCode(err error, codes ...jetstream.ErrorCode) bool {
	answer, ok := errors.AsType[*jetstream.APIError](err)
	return ok && slices.Contains(codes, answer.ErrorCode)
}

package dispatch

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/recent"
	"github.com/seambus/seambus/transport"
)

// A key's score is the time that it has recently spent in slow calls, minus the time between them. It
// grows only if the handler takes longer than the transaction around it, which is what a move costs.
const (
	slowCall     = 20 * time.Millisecond   // per event; shorter calls do not add to the score
	maxCallScore = time.Second             // below slowScore, so that one stalled call is not enough
	slowScore    = 1500 * time.Millisecond // the score from which a key is slow
	maxScore     = 3 * time.Second         // so that a key that becomes fast is soon recognized

	keyStateTTL  = time.Hour
	maxKeyStates = 4096
)

// slowKeys finds the keys whose backlog keeps the transport from reading the events of other keys.
// It is nil if the subscription cannot park events in order, which its methods allow.
type slowKeys struct {
	sub        *Subscription
	alwaysFull bool         // the transport reads nothing ahead, so any backlog blocks other keys
	inFlight   func() int64 // the number of deliveries on workers
	log        *slog.Logger

	found atomic.Bool // some key has been slow; until then, deliveries skip the lock

	mu   sync.Mutex
	keys *recent.Map[string, keyState]
}

type keyState struct {
	zeroAt time.Time // when the score will have decayed to zero
	moved  bool      // this process has moved the key's backlog, and has not seen it drain
}

func newSlowKeys(s *Subscription, caps transport.Capabilities, log *slog.Logger) *slowKeys {
	if s.Settings.Inbox == nil || s.Copier != nil || caps.Group(s.Topic.Name(), s.Group).Unordered {
		return nil
	}
	return &slowKeys{sub: s, alwaysFull: caps.BlocksOtherKeys, log: log, keys: recent.New[string, keyState](keyStateTTL, maxKeyStates)}
}

// recordCall adds a handler call that has just returned *err to the scores of its keys. Failed calls
// do not count, because the retry policy and the circuit breaker decide where their events wait.
func (k *slowKeys) recordCall(msgs []*message.Message, began time.Time, err *error) {
	if k == nil || *err != nil {
		return
	}
	took := time.Since(began)
	if took < slowCall*time.Duration(len(msgs)) { // a batch shares its transaction, but a move needs one per event
		return
	}
	for _, msg := range msgs {
		key := transport.EventKey(msg)
		if key == "" || key == metadata.SharedKey {
			continue
		}
		k.update(key, func(s *keyState) {
			score := min(max(s.zeroAt.Sub(began), 0)+min(took, maxCallScore), maxScore)
			if s.zeroAt = began.Add(took + score); score >= slowScore {
				k.found.Store(true)
			}
		})
	}
}

func (k *slowKeys) get(key string) (s keyState) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if known := k.keys.Get(key); known != nil {
		s = *known
	}
	return s
}

func (k *slowKeys) update(key string, change func(*keyState)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var s keyState
	if known := k.keys.Get(key); known != nil {
		s = *known
	}
	change(&s)
	k.keys.Put(key, s)
}

// blocksOthers reports whether the event's key is slow, the transport has stopped reading, and there
// are idle workers for the events that a move would let through. The last condition also limits how
// many keys are moved, because each moved key occupies a worker until it has drained.
func (k *slowKeys) blocksOthers(d *delivery, s keyState) bool {
	broker, ok := transport.FromContext(d.ctx)
	return ok && (broker.Full || k.alwaysFull) && time.Until(s.zeroAt) >= slowScore && 4*k.inFlight() <= 3*int64(k.sub.AtOnce())
}

// moveSlowKey parks an event of a slow key that blocks other keys. The inbox then queues the key's later
// events behind it, and replays them in order. Those events end here too, so that the move is not
// slowed down by the rate limit or the wait for a batch.
func moveSlowKey(k *slowKeys, b *breaker, s *settler) filter {
	if k == nil {
		return nil
	}
	return func(d *delivery) (result, bool) {
		if !k.found.Load() || d.replayed() {
			return next()
		}
		if _, err := event.Of(d.msg); err != nil {
			return next()
		}
		key := transport.EventKey(d.msg)
		state := k.get(key)
		if !state.moved && !k.blocksOthers(d, state) || b.isOpen() { // during an outage, events stay on the broker
			return next()
		}
		if state.moved {
			return k.follow(d, key)
		}
		r := s.parkWithoutAttempt(d, 0)
		if r.outcome == consume.Delayed || r.outcome == consume.Held {
			k.update(key, func(s *keyState) { s.moved = true })
			k.log.InfoContext(d.ctx, "slow key moved to the inbox", "key", key)
		}
		if r.err != nil { // the key must make progress even if the inbox rejects the event
			return next()
		}
		return r, true
	}
}

// follow queues an event behind the backlog of its key. If the backlog has drained, or the inbox fails,
// the event continues to an ordinary attempt.
func (k *slowKeys) follow(d *delivery, key string) (result, bool) {
	err := k.sub.Attached.Handle(d.ctx, []*message.Message{d.msg}, true, nil)
	if err == nil {
		return ack(d.state.Final(nil)), true
	}
	if errors.Is(err, consume.ErrNew) {
		k.update(key, func(s *keyState) { s.moved = false })
	}
	return next()
}

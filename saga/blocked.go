package saga

import (
	"context"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// A deadline may wait behind a dead letter for days, so its event is not retried. The inbox stores a
// block with it instead, and each process checks all blocks of the saga together. The check applies
// the same rule as a delivery, so it does not matter how, or by which program, a block is resolved.
const (
	// blockFor is when a blocked event is retried in any case. An earlier release does not check
	// blocks, so this bounds the delay after a rollback.
	blockFor = time.Hour
	// The interval between checks doubles from minCheck to maxCheck, and starts over when a parked
	// event is delivered. While nothing is blocked it is idleCheck.
	minCheck, maxCheck, idleCheck = 250 * time.Millisecond, 10 * time.Second, time.Minute
	// checkShare limits the checks to a twentieth of one connection's time.
	checkShare = 20
)

// block stores that the parked event in msg waits for a dead letter.
func (w *waiter) block(msg *message.Message, c *clearance, deadLetter inboxstore.DeadLetterRef) error {
	ctx, d, own := msg.Context(), c.refused, c.view.Queued(c.parked)
	b := &inboxstore.Block{Instance: d.id, Deadline: d.name, At: d.at, Token: d.token, DeadLetter: deadLetter}
	lane := inboxstore.Lane{Group: w.saga, Topic: own.Topic, Key: own.Lane}
	if err := private.Of(w.inbox).Block(ctx, w.inbox, lane, &consume.Of(msg).Parked, b, time.Now().Add(blockFor)); err != nil {
		return err
	}
	if own.Block == nil || own.Block.DeadLetter != deadLetter {
		w.log.WarnContext(ctx, "saga deadline is blocked by a dead letter", "saga", w.saga, "id", d.id, "deadline", d.name,
			"topic", own.Topic, "event_id", own.ID, "dead_letter_topic", deadLetter.Topic, "dead_letter_id", deadLetter.ID,
			"remedy", "redrive or discard the dead letter")
	}
	w.requestCheck()
	return nil
}

func blockedError(name string, at time.Time, deadLetter inboxstore.DeadLetterRef) error {
	return fmt.Errorf("deadline %q, due at %s, is waiting because events of its instance are blocked in the inbox: redrive or discard dead letter %q of topic %q",
		name, at.Format(time.RFC3339), deadLetter.ID, deadLetter.Topic)
}

func (w *waiter) requestCheck() {
	select {
	case w.checks <- struct{}{}:
	default:
	}
}

// watchBlocks releases blocked events when their dead letters are resolved, until ctx is canceled.
func (w *waiter) watchBlocks(ctx context.Context, shown *waits) {
	changes := quiet.NewWatch(ctx, w.inbox.DB())
	blocked := false
	for interval := minCheck; ; interval = min(2*interval, maxCheck) {
		began := time.Now()
		if !changes.SkipsPoll() {
			first, err := w.checkBlocks(ctx)
			if err == nil {
				shown.setBlocked(first)
			} else if ctx.Err() == nil { // the inbox reports an outage of its database
				w.log.DebugContext(ctx, "failed to check blocked deadlines", "saga", w.saga, "error", err)
			}
			blocked = first != nil || err != nil
		}
		if !clock.Sleep(ctx, min(max(minCheck, checkShare*time.Since(began)), idleCheck)) {
			return
		}
		next := interval - minCheck
		if !blocked {
			next = max(idleCheck, quiet.LongestPoll(ctx))
		}
		select {
		case <-w.checks:
			interval = minCheck
		case <-time.After(next):
		case <-ctx.Done():
			return
		}
	}
}

// checkBlocks releases the events whose blocks are outdated. It returns the block of the earliest
// deadline, or nil if it found no blocks.
func (w *waiter) checkBlocks(ctx context.Context) (first *inboxstore.Block, _ error) {
	view, err := w.backlog.ReadBlocked(ctx)
	if err != nil {
		return nil, err
	}
	blocked := view.Blocked()
	ids := make([]string, len(blocked))
	for i := range blocked {
		ids[i] = blocked[i].Block.Instance
	}
	tokens, err := w.deadlines.Tokens(ctx, ids)
	if err != nil {
		return nil, err
	}
	var outdated []inboxstore.Queued
	for i := range blocked {
		b := blocked[i].Block
		deadLetter, _ := view.DeadLetter(b.Instance, b.At, blocked[i].Sequence)
		if deadLetter != b.DeadLetter || b.Token != "" && tokens[b.Instance][b.Deadline] != b.Token {
			outdated = append(outdated, blocked[i])
		}
		if first == nil || b.At.Before(first.At) {
			first = b
		}
	}
	return first, private.Of(w.inbox).Unblock(ctx, w.inbox, w.saga, outdated)
}

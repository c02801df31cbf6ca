package trail

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
)

// Ready returns the events that match f and wait in the inbox for an attempt, oldest first. f must have a
// limit, and neither Since nor Until.
func Ready(ctx context.Context, in *inbox.Inbox, f inbox.Filter) (all []inbox.Parked, err error) {
	f.NoPayload = true
	for _, f.State = range []string{inbox.StateReady, inbox.StateApplying} {
		some, err := in.Parked(ctx, f)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	slices.SortFunc(all, func(a, b inbox.Parked) int { return cmp.Compare(a.Sequence, b.Sequence) })
	return all[:min(len(all), f.Limit)], nil
}

// nextAttempt describes the delay of a ready event. Without a delay the result is empty.
func nextAttempt(p *inbox.Parked) string {
	if p.Due.IsZero() {
		return ""
	}
	text := "; due at " + p.Due.UTC().Format(time.RFC3339)
	if p.Class != "" {
		text += fmt.Sprintf(", after %s: %s: %s", count(p.Attempts, "counted attempt"), p.Class, p.Reason)
	}
	return text
}

// moved adds the step of an operator's order about a waiting event. It ignores other entries.
func (r *inboxReader) moved(n *inbox.Audit) {
	what, ok := map[string]string{"try-now": Retried, "give-up": Stopped}[n.Action]
	if !ok {
		return
	}
	e := r.event(n.Topic, n.ID)
	e.learn("", n.Key, n.Source, "")
	text := by(n.By, n.Why)
	if n.Detail != "" {
		text += "; it had " + n.Detail
	}
	r.add(e, n.Group, n.At, what, text)
}

package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// sampledLanes is how many keys of a subscription a reading examines: those that are due first.
const sampledLanes = 100

// ParkedFacts say more about a subscription's events in the inbox than an [inbox.Activity].
type ParkedFacts struct {
	// Stuck is true if events have waited for longer than groupLimit without a purpose, and the group has
	// handled none in that time.
	Stuck bool
	// ForBackfill is true if these events wait for a backfill or a repair.
	ForBackfill bool
	// Draining is true if the group is handling old events from the inbox, and none of them waits for a
	// delay or a backfill. That is the case for the backlog of a slow key.
	Draining bool
	// Cause is the title of the largest cause of dead letters. It has OfCause letters.
	Cause   string
	OfCause int
	// CauseSince is when the first of these letters was written.
	CauseSince time.Time
	// Example is the latest of them.
	Example Example
	// FailedHooks is the number of dead letters of any cause whose hook has failed.
	FailedHooks int
	// Behind is the number of events that wait behind the dead letters.
	Behind int
	// Blocked is the number of a saga's events that wait for dead letters with other keys or topics.
	// FirstBlock is that of the earliest deadline among them.
	Blocked    int
	FirstBlock inboxstore.Block
}

// readParked reads more only about subscriptions that have dead letters, or old events in the inbox.
func (f *Facts) readParked(ctx context.Context, in *inbox.Inbox) error {
	inspector, err := inboxstore.NewInspector(in.DB())
	if err != nil {
		return err
	}
	f.Parked = make(map[transport.Subscription]ParkedFacts)
	for i := range f.Inbox {
		a := &f.Inbox[i]
		sub := inboxstore.Subscription{Group: a.Group, Topic: a.Topic}
		var p ParkedFacts
		if a.Dead > 0 {
			p.Example, p.OfCause, p.CauseSince, err = inspector.LargestCause(ctx, sub, inboxstore.MaxCause)
			p.Cause = inboxstore.CauseTitle(p.Example.Error)
		}
		if err == nil && a.Dead > 0 {
			p.Behind, err = inspector.BehindLetters(ctx, sub, inboxstore.MaxCause)
		}
		if err == nil && a.Dead > 0 {
			p.FailedHooks, err = inspector.FailedHooks(ctx, sub)
		}
		if err == nil && a.Waiting > 0 && f.hasDeadLetters(a.Group) {
			err = p.readBlocked(ctx, inspector, sub)
		}
		if err == nil && a.Oldest > groupLimit && a.Pause == nil {
			err = p.readProgress(ctx, inspector, sub, a.LastHandled)
		}
		if err != nil && dialect.TroubleOf(err) != dialect.Denied { // without the rights, the events still cause a warning
			return fmt.Errorf("inbox: read the stored events of group %q: %w", a.Group, err)
		}
		err = nil
		f.Parked[transport.Subscription{Topic: a.Topic, Group: a.Group}] = p
	}
	return nil
}

// hasDeadLetters reports whether a group has dead letters on any topic.
func (f *Facts) hasDeadLetters(group string) bool {
	return slices.ContainsFunc(f.Inbox, func(a inbox.Activity) bool { return a.Group == group && a.Dead > 0 })
}

func (p *ParkedFacts) readBlocked(ctx context.Context, in *inboxstore.Inspector, sub inboxstore.Subscription) error {
	all, err := in.Blocked(ctx, sub.Group, inboxstore.MaxCause)
	for i := range all {
		if e := &all[i]; e.Topic == sub.Topic {
			if p.Blocked++; p.Blocked == 1 || e.At.Before(p.FirstBlock.At) {
				p.FirstBlock = e.Block
			}
		}
	}
	return err
}

// blockedText describes the events of a saga that wait for dead letters.
func blockedText(p *ParkedFacts) string {
	count, b := fmt.Sprintf("%d saga deadlines or later events of their instances are", p.Blocked), &p.FirstBlock
	if p.Blocked == 1 {
		count = "1 saga deadline or later event of its instance is"
	}
	return fmt.Sprintf("%s blocked. Deadline %q of instance %q waits for dead letter %s of topic %s. Redrive or discard the dead letters; "+
		"seambus waiting list shows which one blocks each event.", count, b.Deadline, b.Instance, b.DeadLetter.ID, b.DeadLetter.Topic)
}

// readProgress finds out why events have been in the inbox for longer than groupLimit.
func (p *ParkedFacts) readProgress(ctx context.Context, in *inboxstore.Inspector, sub inboxstore.Subscription, lastHandled time.Time) error {
	if time.Since(lastHandled) > groupLimit {
		return p.readStuck(ctx, in, sub, lastHandled.IsZero())
	}
	if _, backfills, err := in.BackfillBegan(ctx, sub); err != nil || backfills {
		return err
	}
	lanes, err := in.PendingLanes(ctx, sub, sampledLanes)
	lanes = slices.DeleteFunc(lanes, func(l inboxstore.PendingLane) bool { return l.Age <= groupLimit })
	p.Draining = len(lanes) > 0 && !slices.ContainsFunc(lanes, func(l inboxstore.PendingLane) bool { return l.Waiting != nil })
	return err
}

// readStuck sets Stuck and ForBackfill. If hidden is true, the ids of other groups may hide progress.
func (p *ParkedFacts) readStuck(ctx context.Context, in *inboxstore.Inspector, sub inboxstore.Subscription, hidden bool) error {
	began, runs, err := in.BackfillBegan(ctx, sub)
	if err != nil {
		return err
	}
	lanes, err := in.PendingLanes(ctx, sub, sampledLanes)
	forBackfill := runs && began > groupLimit
	if err != nil || !forBackfill && !stuck(lanes) {
		return err
	}
	// Redriven and resumed events are old, so the group gets groupLimit from the operator's action.
	ago, found, err := in.LastOperated(ctx, sub)
	if err != nil || found && ago <= groupLimit {
		return err
	}
	if hidden {
		if ago, found, err = in.LastHandled(ctx, sub); err != nil || found && ago <= groupLimit {
			return err
		}
	}
	p.Stuck, p.ForBackfill = true, forBackfill
	return nil
}

// stuck reports whether events have waited for longer than groupLimit without a purpose. Two waits
// have one: a longer delay that the handler has asked for, and the retries of a single event, which
// says nothing about its group. Both end when the event is due.
func stuck(lanes []inboxstore.PendingLane) bool {
	failing := 0
	for _, l := range lanes {
		w := l.Waiting
		switch {
		case l.Age <= groupLimit:
		case w == nil, l.Overdue > groupLimit:
			return true
		case !w.BySchedule && w.Due.Sub(w.Last.Time) > groupLimit:
		case !l.Alone:
			return true
		default:
			failing++
		}
	}
	return failing > 1
}

// deadText describes the dead letters of a subscription.
func deadText(in *inbox.Activity, p ParkedFacts) string {
	text := fmt.Sprintf("The group has %d dead letters.", in.Dead)
	switch {
	case in.Partial:
		text = fmt.Sprintf("The group has %d or more dead letters.", in.Dead)
	case in.Dead == 1:
		text = "The group has 1 dead letter."
	}
	switch {
	case p.OfCause == in.Dead && !in.Partial:
		text += " The cause: " + p.Cause + "."
	case p.OfCause > 0:
		text += fmt.Sprintf(" The most common cause accounts for %d of them: %s.", p.OfCause, p.Cause)
	}
	if !p.CauseSince.IsZero() {
		text += " It first occurred at " + p.CauseSince.UTC().Format(time.RFC3339) + "."
	}
	switch {
	case p.Behind == 1:
		text += " The dead letters block 1 later event."
	case p.Behind > 1 && in.Partial:
		text += fmt.Sprintf(" The dead letters block %d or more later events.", p.Behind)
	case p.Behind > 1:
		text += fmt.Sprintf(" The dead letters block %d later events.", p.Behind)
	}
	if p.OfCause >= severalEvents && in.Pause == nil {
		text += " If their number is growing, pause the group and fix the cause first."
	}
	return text + " Redrive or discard the dead letters."
}

// hooksText describes the dead letters whose hook has failed.
func hooksText(in *inbox.Activity, failed int) string {
	count := fmt.Sprintf("%d events", failed)
	switch {
	case in.Partial:
		count = fmt.Sprintf("%d or more events", failed)
	case failed == 1:
		count = "1 event"
	}
	return fmt.Sprintf("The dead-letter hook failed for %s, so its writes and follow-up events are missing. Fix the hook, and then "+
		"run seambus deadletter redrive --error %q. If an event fails again, the hook runs again.", count, inboxstore.HookFailed)
}

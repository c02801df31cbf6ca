package fate

import (
	"cmp"
	"fmt"
)

// State is what became of an event in a group.
type State string

// The states. Their texts appear in the JSON of `seambus trace`.
const (
	NotDue      State = "not due"
	Unpublished State = "unpublished"
	OnItsWay    State = "on its way"
	Applied     State = "applied"
	Ignored     State = "ignored"
	Stored      State = "stored" // in the inbox, until an operator decides
	Discarded   State = "discarded"
	Erased      State = "erased"
	IDDeleted   State = "id deleted" // if the group has handled it, that was too long ago
	BeforeGroup State = "before the group's time"
	Retired     State = "group retired"
	Missing     State = "missing"
	Unknown     State = "unknown"
)

// KindLeftOut is the kind of [BeforeGroup] in which the group has not asked for the event.
const KindLeftOut = "left out"

// KindInGap is the kind of [Unknown] in which only one of the group's [Gaps] prevents a repair.
const KindInGap = "in a gap"

// Answer is the state of an event in a group, and what follows from it.
type Answer struct {
	State State
	// Kind tells the cases of a state apart. It is the state of the record or row that the answer rests on.
	Kind string
	// Reason explains the state to people. It is never empty for [Unknown].
	Reason string
	// Open is true if the group's work on the event may still happen, so that erasing it would lose work.
	Open bool
	// Inferred is true if the group has no record of a published event. More facts may change the answer.
	Inferred bool
	// Repairable is true if the group may lack the event, and a copy cannot take effect a second time.
	Repairable bool
	// OtherKey is true for [KindReused] if the group has had no event of this key under the id.
	OtherKey bool
}

// byRecord and byRow have the answers that one table gives alone.
var (
	byRecord = map[string]Answer{
		RecordApplied: {State: Applied},
		RecordDropped: {State: Discarded, Reason: "it arrived after a later version of its key"},
		RecordEnded:   {State: Ignored, Reason: "a middleware has dropped it, or it is a dead letter outside the inbox"},
		RecordErased:  {State: Erased},
		"discarded":   {State: Discarded},
		"stale":       {State: Stored, Reason: "it arrived after a later version of its key"},
		"dead":        {State: Stored, Reason: "it is a dead letter", Open: true},
		"held":        {State: Stored, Reason: "it is waiting behind other events", Open: true},
	}
	byRow = map[string]Answer{
		"scheduled": {State: NotDue, Open: true},
		"pending":   {State: Unpublished, Reason: "it is waiting for the relay", Open: true},
		"held":      {State: Unpublished, Reason: "it is waiting for a retry, or behind an earlier event", Open: true},
		"failed":    {State: Unpublished, Reason: "the broker rejected it", Open: true},
		"discarded": {State: Discarded},
	}
)

// Of returns what became of an event in a group. The group's own record counts first, then the outbox's
// row, and then the broker.
func Of(f *Facts) Answer {
	e, g := &f.Event, f.Group
	if a, other := f.reused(); other {
		return a
	}
	a, decided := byRecord[f.Record]
	switch {
	case f.Record == RecordDropped && e.Erased: // a backfill stores the IDs of erased events
		return Answer{State: Erased, Kind: RecordErased}
	case decided:
		a.Kind = f.Record
		return a
	case g.Retired && (f.Record == "" || f.Record == RecordTrying):
		return Answer{State: Retired}
	case f.Record == RecordTrying && !f.Broker.Has:
		// A count of attempts does not contain the event, and a restore brings back those of finished events.
		const why = "the group has attempted it, and will retry if the broker still has it: run `seambus verify`"
		return Answer{State: Unknown, Kind: f.Record, Reason: why, Open: true}
	case f.Record != "":
		return Answer{State: OnItsWay, Kind: f.Record, Reason: "it is waiting for an attempt", Open: true}
	case g.handling(e.Type).Ignored && (e.Type != "" || e.Row != ""):
		return Answer{State: Ignored, Reason: "the group ignores its type"}
	}
	if a, decided = byRow[e.Row]; decided {
		a.Kind = e.Row
		if a.State == NotDue && !e.Due.IsZero() && !e.Due.After(f.Now) {
			a.State, a.Reason = Unpublished, "it is due, and is waiting for the relay"
		}
	} else {
		a = f.infer()
		a.Inferred = true
	}
	if e.Erased { // it stays open, because the broker may have a copy
		return Answer{State: Erased, Open: a.Open, Inferred: a.Inferred}
	}
	return a
}

func (g *Group) handling(name string) Type {
	if t, listed := g.Types[name]; listed {
		return t
	}
	return g.Types[""]
}

// infer judges a published event of which the group has no record.
func (f *Facts) infer() Answer {
	e, g, open := &f.Event, f.Group, !f.Broker.Lacks
	t := g.handling(e.Type)
	mayBeIgnored := !e.Recorded.IsZero() && e.Recorded.Before(t.Until)
	switch {
	case f.Broker.Has:
		return Answer{State: OnItsWay, Reason: "it is waiting on the broker", Open: true}
	case open && !g.Paused.IsZero() && e.Published.After(g.Paused):
		return Answer{State: OnItsWay, Reason: "the group is paused", Open: true}
	case f.InSnapshot: // the inbox would drop it, and a repair would apply its change twice
		return Answer{State: Applied, Kind: RecordDropped, Reason: "a backfill's snapshot contains its change"}
	case g.leftOut(e):
		return Answer{State: BeforeGroup, Kind: KindLeftOut, Reason: "the group started after it, and skipped earlier events", Open: open}
	case mayBeIgnored && e.Published.Before(t.Sure),
		mayBeIgnored && t.Sure.Equal(t.Until):
		return Answer{State: Ignored, Reason: "the group ignored its type at that time", Open: open}
	}
	if state, why := f.excuse(); why != "" {
		return Answer{State: state, Reason: why, Open: open || state == Unknown}
	}
	a := Answer{State: Unknown, Open: true, Repairable: true}
	switch {
	case mayBeIgnored:
		a.Reason = fmt.Sprintf("the group may still have ignored type %q, or a restore has lost the effect; a repair lets the group handle the event", e.Type)
	case g.Seen != nil && !g.Seen[e.Type] && (g.Types == nil || g.Decoder || e.Published.Before(g.Began)):
		a.Reason = fmt.Sprintf("the group has no record of any event of type %q: it may ignore the type, or decode it with other IDs", e.Type)
		a.Repairable = false
	case f.Broker.Lacks:
		a.State, a.Reason = Missing, "neither the broker nor the group has it"
	default:
		a.Reason = cmp.Or(f.Broker.Doubt, "the group has no record, and the broker was not queried: run `seambus verify`")
	}
	if a.Repairable && g.Gaps.Contain(e.Published) {
		const why = "the group was retired before it had read this far, so another service may have handled the event"
		return Answer{State: Unknown, Kind: KindInGap, Reason: why, Open: true}
	}
	return a
}

// excuse returns why the group may have no record of an event that was not lost, or nothing. A repair
// leaves such events alone, because it could apply them a second time.
func (f *Facts) excuse() (State, string) {
	e, g := &f.Event, f.Group
	kept, start := g.KeptFrom, g.start()
	if limit := f.Now.Add(-g.Retention); g.Retention > 0 && limit.After(kept) {
		kept = limit
	}
	// An event that was scheduled or replayed is published long after it was recorded.
	stateIf := func(sure bool, s State) State {
		if sure {
			return s
		}
		return Unknown
	}
	switch {
	case e.Broker != g.Broker && e.Broker != "" && g.Broker != "":
		return Unknown, fmt.Sprintf("%s publishes to %s, but the group reads from %s", e.Producer, e.Broker, g.Broker)
	case e.Recorded.IsZero():
		return Unknown, "it is not known when the event was recorded"
	case e.Recorded.Before(kept):
		return stateIf(e.Published.Before(kept), IDDeleted), "the event is older than the inbox's retention, so its ID may have been deleted"
	case g.Unlearned && e.Recorded.Before(start):
		return Unknown, "the event was recorded before the group began, so it may need a backfill: `seambus verify` says whether it was lost"
	case start.IsZero(), g.served.IsZero() && e.Recorded.Before(start), !g.served.IsZero() && e.Published.Before(start):
		return stateIf(e.Published.Before(start), BeforeGroup), "the event was recorded before the group began"
	case !e.Recorded.After(g.Forgotten[""]) || !e.Recorded.After(g.Forgotten[e.Key]):
		return Unknown, "an operator has deleted IDs from the group's inbox, so the event may have been handled"
	case g.OwnLetters:
		return Unknown, "the group keeps its dead letters outside the inbox: look for the event there"
	}
	return "", ""
}

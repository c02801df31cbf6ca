package inbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// SelectBlocked is [Operator.Select] for the events that are blocked by the dead letters with these
// sequence numbers. f narrows the selection, and its State is ignored. To discard the events together
// with their dead letters, set [Order].Blocked to the selection's Filter:
//
//	dead, err := in.Select(ctx, inbox.Filter{State: inbox.StateDead, Key: "41"}, "")
//	blocked, err := in.SelectBlocked(ctx, dead.Sequences, inbox.Filter{Type: "order.amended"}, "")
//	// Show both selections to the operator, and then:
//	out, err := in.Discard(ctx, inbox.Order{Filter: dead.Filter, Blocked: &blocked.Filter, By: "ann", Why: "bad import"})
//
// An empty selection has no confirmation token. Leave Blocked nil in that case.
func (op *Operator) SelectBlocked(ctx context.Context, deadLetters []int64, f Filter, seal string) (Selection, error) {
	f, _, err := op.blockedBy(ctx, deadLetters, f)
	if err != nil {
		return Selection{}, err
	}
	return op.Select(ctx, f, seal)
}

// blockedBy narrows f to the events that these dead letters block. blockers maps the sequence number
// of each such event to that of its dead letter.
func (op *Operator) blockedBy(ctx context.Context, deadLetters []int64, f Filter) (_ Filter, blockers map[int64]int64, _ error) {
	blockers = make(map[int64]int64)
	for some := range slices.Chunk(deadLetters, lettersAtOnce) {
		err := op.store.Lists.Blocked(ctx, some, func(deadLetter, blocked int64) {
			if f.allows(blocked) {
				blockers[blocked] = deadLetter
			}
		})
		if err != nil {
			return f, nil, fmt.Errorf("inbox: list blocked events: %w", err)
		}
	}
	f.State = StateWaiting
	return f.Only(slices.Collect(maps.Keys(blockers))...), blockers, nil
}

// allows reports whether [Filter.Only] admits this sequence number.
func (f *Filter) allows(sequence int64) bool {
	if f.only == nil {
		return true
	}
	_, found := slices.BinarySearch(*f.only, sequence)
	return found
}

// blockedFilter returns the filter for the events of [Order].Blocked, and remembers their dead letters.
func (t *tally) blockedFilter(ctx context.Context) (f Filter, _ error) {
	f = t.order.Filter
	f.State, f.Limit = StateDead, 0
	dead, err := t.op.Select(ctx, f, "")
	if err != nil {
		return f, err
	}
	f, t.blockers, err = t.op.blockedBy(ctx, dead.Sequences, *t.order.Blocked)
	return f, err
}

var errUnblocked = errors.New("the event is no longer blocked by the selected dead letter")

// refuseUnblocked refuses the events whose dead letter was resolved after they were listed. Their
// lanes must be locked.
func (t *tally) refuseUnblocked(ctx context.Context, tx *sql.Tx, all []letterStatus) error {
	blocker := func(s *letterStatus) int64 { return t.blockers[s.letter.Sequence] }
	blocking, err := t.op.store.Parked.Blocking(ctx, tx, convert(all, blocker))
	for i := range all {
		if s := &all[i]; !slices.Contains(blocking, blocker(s)) {
			s.refusal = errUnblocked
		}
	}
	return err
}

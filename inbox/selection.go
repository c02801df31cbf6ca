package inbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// ErrChanged is returned by [Operator.Select] if the filter no longer matches the events that the
// confirmation token was issued for.
var ErrChanged = errors.New("the selected events have changed")

// Selection is a snapshot of the events that match a [Filter]. Show it to an operator as a preview,
// and then use its Filter in an [Order].
type Selection struct {
	// Filter matches only these events. It excludes any that are dead-lettered again.
	Filter Filter
	// Sequences contains each event's sequence number in processing order: ascending, or by version
	// for stale events.
	Sequences []int64
	// Groups counts the events by group and topic, and Errors counts them by reason. Causes counts
	// dead letters by cause, with the reason of the first one. Each list is sorted by descending
	// count and covers only the first 1,000 distinct values.
	Groups, Errors, Causes []Tally
	// Seal is a confirmation token. Pass it to a later [Operator.Select] call, in any process, to
	// select exactly these events.
	Seal string
}

// Tally is the number of events with the same group and topic, or with the same text.
type Tally struct {
	Group string `json:"group,omitempty"`
	Topic string `json:"topic,omitempty"`
	Text  string `json:"text,omitempty"`
	// Cause is the ID of a [Cause]. It is set only in [Selection].Causes.
	Cause string `json:"cause,omitempty"`
	Count int    `json:"count"`
}

// Select returns the events that match f. If f has a Limit, it returns only the first ones by their
// sequence.
//
// seal is either empty or the confirmation token ([Selection].Seal) of an earlier selection with
// the same filter. With a token, Select excludes events that were parked later, and returns
// [ErrChanged] unless the rest are exactly the events of the earlier selection.
func (op *Operator) Select(ctx context.Context, f Filter, seal string) (Selection, error) {
	if seal != "" {
		var last, latest int64
		if _, err := fmt.Sscanf(seal, "%x-%x-", &last, &latest); err != nil {
			return Selection{}, fmt.Errorf("inbox: select: %w: the confirmation token is %.60q, want the token of an earlier selection", ErrChanged, seal)
		}
		f.endAt(last, time.UnixMicro(latest))
	}
	var s Selection
	var latest time.Time
	groups, reasons, causes := make(tallies[store.Subscription]), make(tallies[string]), make(tallies[string])
	versions := make(map[int64]string)
	err := op.store.Lists.Scan(ctx, f.parked(), f.After, cmp.Or(max(f.Limit, 0), math.MaxInt32), func(b *store.Brief) {
		s.Sequences = append(s.Sequences, b.Sequence)
		groups.add(b.Subscription, Tally{Group: b.Group, Topic: b.Topic})
		reasons.add(b.Reason, Tally{Text: b.Reason})
		causes.add(b.Cause, Tally{Text: b.Reason, Cause: b.Cause})
		if f.State == StateStale {
			versions[b.Sequence] = b.StaleVersion
		}
		if b.Time.After(latest) {
			latest = b.Time
		}
	})
	if err != nil {
		return Selection{}, fmt.Errorf("inbox: select: %w", err)
	}
	s.Filter = f.Only(s.Sequences...)
	s.Groups, s.Errors, s.Causes = groups.largestFirst(), reasons.largestFirst(), causes.largestFirst()
	if n := len(s.Sequences); n > 0 {
		s.Filter.endAt(s.Sequences[n-1], latest)
		s.Seal = sealOf(s.Sequences, latest)
	}
	if seal != "" && seal != s.Seal {
		return Selection{}, fmt.Errorf("inbox: select: %w: %d match now", ErrChanged, len(s.Sequences))
	}
	if f.State == StateStale {
		slices.SortStableFunc(s.Sequences, func(a, b int64) int { return strings.Compare(versions[a], versions[b]) })
	}
	return s, nil
}

// endAt leaves out the events after the sequence last, and those that were parked after latest. Both are
// needed, because an event keeps its sequence when it fails again.
func (f *Filter) endAt(last int64, latest time.Time) {
	f.UpTo = min(cmp.Or(f.UpTo, last), last)
	if until := latest.Add(time.Microsecond); f.Until.IsZero() || until.Before(f.Until) {
		f.Until = until
	}
}

// sealOf returns the limits for [Filter.endAt], and a digest of the sequences. The digest shows an event
// that the limits miss, because its transaction committed late or its process has a slow clock.
func sealOf(sequences []int64, latest time.Time) string {
	var all []byte
	for _, n := range sequences {
		all = binary.AppendVarint(all, n)
	}
	sum := sha256.Sum256(all)
	return fmt.Sprintf("%x-%x-%x", sequences[len(sequences)-1], latest.UnixMicro(), sum[:6])
}

// maxTallies limits the memory of a selection whose events all have different reasons.
const maxTallies = 1000

type tallies[K comparable] map[K]Tally

// add counts an event. first describes it, in case that it is the first one with this key.
func (all tallies[K]) add(key K, first Tally) {
	if t := cmp.Or(all[key], first); t.Count > 0 || len(all) < maxTallies {
		t.Count++
		all[key] = t
	}
}

func (all tallies[K]) largestFirst() []Tally {
	return slices.SortedFunc(maps.Values(all), func(a, b Tally) int {
		return cmp.Or(b.Count-a.Count, cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Text, b.Text), cmp.Compare(a.Cause, b.Cause))
	})
}

// lettersAtOnce is for how many letters one statement of [Operator.Behind] counts.
const lettersAtOnce = 5000

// Behind counts the events blocked by the dead letters with these sequence numbers. each contains
// the count per dead letter. total counts every event once, even if two of the dead letters block
// it.
func (op *Operator) Behind(ctx context.Context, letters ...int64) (each map[int64]int, total int, _ error) {
	each, lanes := make(map[int64]int), make(map[store.Lane]int)
	for some := range slices.Chunk(letters, lettersAtOnce) {
		err := op.store.Lists.Behind(ctx, some, func(letter int64, l store.Lane, waiting int) {
			total += max(waiting-lanes[l], 0)
			each[letter], lanes[l] = waiting, max(lanes[l], waiting)
		})
		if err != nil {
			return nil, 0, fmt.Errorf("inbox: count events behind dead letters: %w", err)
		}
	}
	return each, total, nil
}

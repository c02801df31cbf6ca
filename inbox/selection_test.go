package inbox_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/header"
)

var diedAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// die stores a letter that holds its key, some minutes after diedAt.
func (b *bundle) die(t *testing.T, id, key, reason string, minutes int, change ...func(*event.DeadLetter)) {
	t.Helper()
	l := letter(id, nil)
	l.Key, l.Reason, l.Time = key, reason, diedAt.Add(time.Duration(minutes)*time.Minute)
	for _, fn := range change {
		fn(l)
	}
	if err := b.in.Hold().Put(t.Context(), l); err != nil {
		t.Fatal(err)
	}
}

// wait delivers an event whose key is held.
func (b *bundle) wait(t *testing.T, id, key string) {
	t.Helper()
	if err := b.handle(deliver(event.Envelope{ID: id, Source: "shop", Type: "order.placed", PartitionKey: key}), b.effect(t)); err != nil {
		t.Fatal(err)
	}
}

func (b *bundle) selected(t *testing.T, f inbox.Filter, seal string) inbox.Selection {
	t.Helper()
	s, err := b.in.Select(t.Context(), f, seal)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (b *bundle) wantListed(t *testing.T, f inbox.Filter, want string) {
	t.Helper()
	var ids []string
	for _, p := range parked(t, b.in, f) {
		ids = append(ids, p.ID)
	}
	if got := strings.Join(ids, " "); got != want {
		t.Errorf("%+v lists %q, want %q", f, got, want)
	}
}

var allDead = inbox.Filter{State: inbox.StateDead}

func TestListRedriveAndDiscardTakeTheSameSelection(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.die(t, "a", "1", "Provider answered 503", 0)
		b.die(t, "b", "2", "provider answered 402", 1)
		b.die(t, "c", "3", "provider answered 503", 2, func(l *event.DeadLetter) { l.Group = "billing" })
		b.die(t, "d", "4", `100% of a_b in C:\x's {now} $1? größe`, 3, func(l *event.DeadLetter) { l.Message.Metadata[header.Type] = "order.paid" })
		all := b.selected(t, allDead, "").Sequences
		for f, want := range map[inbox.Filter]string{
			{Error: "ANSWERED 503"}: "a c", {Error: "provider"}: "a b c", {Error: "503", Group: group}: "a", {Error: "503", Key: "3"}: "c",
			{Error: "%"}: "d", {Error: "_"}: "d", {Error: `\`}: "d", {Error: "'s {now} $1?"}: "d", {Error: "größe"}: "d",
			{Error: "p%d"}: "", {Error: "5_3"}: "", {Error: "grosse"}: "", {Type: "order.paid"}: "d",
			{Since: diedAt.Add(time.Minute), Until: diedAt.Add(3 * time.Minute)}: "b c", {Since: diedAt.Add(time.Hour)}: "",
			allDead.Only(all[3], all[0]): "a d", allDead.Only(): "", inbox.Filter{Key: "2"}.Only(all[0], all[1]): "b",
		} {
			f.State = inbox.StateDead
			b.wantListed(t, f, want)
			b.wantListed(t, b.selected(t, f, "").Filter, want)
			o := inbox.Order{Filter: f, By: "ada", Why: "test", DryRun: true}
			redriven, _ := b.in.Redrive(t.Context(), o)
			discarded, _ := b.in.Discard(t.Context(), o)
			if n := len(strings.Fields(want)); redriven.Done != n || discarded.Done != n {
				t.Errorf("%+v would redrive %d and discard %d, want %d", f, redriven.Done, discarded.Done, n)
			}
		}

		s := b.selected(t, inbox.Filter{State: inbox.StateDead, Limit: 3}, "")
		if diff := cmp.Diff([][]inbox.Tally{
			{{Group: group, Topic: "orders", Count: 2}, {Group: "billing", Topic: "orders", Count: 1}},
			{{Text: "Provider answered 503", Count: 1}, {Text: "provider answered 402", Count: 1}, {Text: "provider answered 503", Count: 1}},
		}, [][]inbox.Tally{s.Groups, s.Errors}); diff != "" {
			t.Errorf("groups and errors of the first three (-want +got):\n%s", diff)
		}

		_, redriveErr := b.in.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{Error: "503"}, By: "ada", Why: "test"})
		_, discardErr := b.in.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{Error: "%"}, By: "ada", Why: "test"})
		if err := errors.Join(redriveErr, discardErr); err != nil {
			t.Fatal(err)
		}
		for state, want := range map[string]string{inbox.StateDead: "b", inbox.StateWaiting: "a c", inbox.StateDiscarded: "d"} {
			b.wantListed(t, inbox.Filter{State: state}, want)
		}
	})
}

func TestSealedSelectionHasNoLetterThatArrivedLater(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.die(t, "a", "1", "no stock", 0)
		b.wait(t, "held", "1")
		b.wait(t, "slow", "1")
		b.die(t, "b", "2", "no stock", 1)
		seen := b.selected(t, allDead, "")

		b.die(t, "new", "3", "no stock", 0)
		b.die(t, "held", "1", "no stock", 2) // it keeps its low sequence
		b.wantListed(t, seen.Filter, "a b")
		b.wantListed(t, b.selected(t, allDead, seen.Seal).Filter, "a b")

		b.die(t, "slow", "1", "no stock", 0) // in a process with a slow clock
		b.wantListed(t, seen.Filter, "a b")
		for _, seal := range []string{seen.Seal, "nonsense", "0-0-"} {
			if _, err := b.in.Select(t.Context(), allDead, seal); !errors.Is(err, inbox.ErrChanged) {
				t.Errorf("seal %q: got %v, want ErrChanged", seal, err)
			}
		}

		b.die(t, "b", "2", "another error", 3) // after another operator's redrive
		if out, err := b.in.Discard(t.Context(), inbox.Order{Filter: seen.Filter, By: "ada", Why: "test"}); err != nil || out.Done != 1 {
			t.Errorf("discard: %+v, %v, want 1 done", out, err)
		}
		b.wantListed(t, allDead, "held slow b new")
	})
}

func TestEventsBehindALetterAreCounted(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.die(t, "a", "1", "no stock", 0)
		b.wait(t, "a1", "1")
		b.die(t, "a2", "1", "no stock", 0)
		b.wait(t, "a3", "1")
		b.die(t, "b", "2", "no stock", 0)
		b.wait(t, "b1", "2")
		b.die(t, "alone", "3", "no stock", 0)
		b.die(t, "other", "1", "no stock", 0, func(l *event.DeadLetter) { l.Group = "billing" })
		n := b.selected(t, allDead, "").Sequences
		each, total, err := b.in.Behind(t.Context(), n...)
		if diff := cmp.Diff(map[int64]int{n[0]: 2, n[1]: 1, n[2]: 1}, each); err != nil || total != 3 || diff != "" {
			t.Errorf("total %d, %v, want 3 (-want +got):\n%s", total, err, diff)
		}
		b.wantListed(t, inbox.Filter{State: inbox.StateWaiting, Group: group, Topic: "orders", Key: "1", After: n[1]}, "a3")
	})
}

func TestStaleEventsAreSelectedInTheOrderOfTheirVersions(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, v := range []uint64{20, 10, 9} {
			if err := b.handle(deliver(versioned(fmt.Sprint("v", v), "1", v)), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		s := b.selected(t, inbox.Filter{State: inbox.StateStale}, "")
		if len(s.Sequences) != 2 || slices.IsSorted(s.Sequences) {
			t.Fatalf("sequences %v, want version 9 first", s.Sequences)
		}
		if out, err := b.in.Redrive(t.Context(), inbox.Order{Filter: s.Filter.Only(s.Sequences[0]), Stale: true, By: "ada", Why: "test"}); err != nil || out.Done != 1 {
			t.Errorf("redrive: %+v, %v, want 1 done", out, err)
		}
		b.wantListed(t, inbox.Filter{State: inbox.StateStale}, "v10")
	})
}

// A discard releases its key. If the next event then fails, the operator has not seen that letter.
func TestOrderLeavesALetterThatArrivesWhileItRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBundle(t, 1)
		const page = 100 // the order reads the next page later
		for n := range page {
			b.die(t, fmt.Sprint("e", n), fmt.Sprint(n), "no stock", 0)
		}
		b.wait(t, "held", "0")
		b.die(t, "last", "last", "no stock", 0)
		var wg sync.WaitGroup
		wg.Go(func() {
			if _, err := b.in.Discard(t.Context(), inbox.Order{All: true, By: "ada", Why: "test", Pause: time.Second}); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		b.die(t, "held", "0", "another error", 1)
		wg.Wait()
		b.wantListed(t, allDead, "held")
	})
}

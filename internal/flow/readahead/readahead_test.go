package readahead_test

import (
	"slices"
	"testing"

	"github.com/seambus/seambus/internal/flow/readahead"
)

const (
	budget      = readahead.DefaultBytes
	maxMessages = 2000
	workers     = 64
)

// reader reads a partition with an endless backlog.
type reader struct {
	*readahead.Partition

	cost, held, reads int
}

func partitions(a *readahead.Account, n, cost int) []*reader {
	all := make([]*reader, n)
	for i := range all {
		all[i] = &reader{Partition: a.Partition(maxMessages, false), cost: cost}
	}
	return all
}

// fill lets the partitions take turns until none has room, and returns the messages that they hold.
func fill(all ...*reader) (held int) {
	for more := true; more; {
		more, held = false, 0
		for _, r := range all {
			room, _ := r.Room()
			if n := min(room, maxMessages-r.held); n > 0 {
				r.Add(n, n*r.cost)
				r.held += n
				r.reads++
				more = true
			}
			held += r.held
		}
	}
	return held
}

func drain(all ...*reader) {
	for _, r := range all {
		for ; r.held > 0; r.held-- {
			r.Done(r.cost)
		}
	}
}

func TestBacklogsFitIntoTheBudget(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ groups, partitions, cost int }{{1, 16, 20_000}, {8, 16, 1200}, {80, 16, 1200}, {2, 500, 1200}} {
		b := readahead.New(budget)
		var all []*reader
		for g := range c.groups {
			all = append(all, partitions(b.Open("orders", string(rune('a'+g)), workers), c.partitions, c.cost)...)
		}
		for range 2 {
			if bytes := fill(all...) * c.cost; bytes < budget/4 || bytes > budget {
				t.Errorf("%+v: the partitions hold %d of %d bytes", c, bytes, budget)
			}
			drain(all...)
		}
	}
}

func TestStuckGroupLeavesTheOthersTheirShare(t *testing.T) {
	t.Parallel()
	b := readahead.New(budget)
	stuck, other := partitions(b.Open("orders", "a", workers), 2, 500_000), partitions(b.Open("orders", "b", workers), 2, 20_000)
	alone := fill(other...)
	for range 2 {
		drain(other...)
		fill(stuck...)
		if got := fill(other...); got < alone*9/10 {
			t.Errorf("the group holds %d messages beside a stuck one, and %d alone", got, alone)
		}
		drain(stuck...)
	}
}

func TestWorkersGetMessagesThatExceedTheBudget(t *testing.T) {
	t.Parallel()
	for _, busy := range []int{1, 2, 16} {
		all := partitions(readahead.New(1).Open("orders", "a", workers), 16, 1<<20)[:busy]
		for range 2 {
			if got := fill(all...); got < workers || got > 2*workers {
				t.Errorf("%d partitions hold %d messages for %d workers", busy, got, workers)
			}
			drain(all...)
		}
	}
}

func TestPartitionThatMovesRepaysItsLoan(t *testing.T) {
	t.Parallel()
	a := readahead.New(budget).Open("orders", "a", workers)
	partitions(a, 15, 0)
	var held [3]int
	for i := range held {
		r := partitions(a, 1, 20_000)[0]
		held[i] = fill(r)
		r.Close()
		drain(r) // late acks
	}
	if slices.Min(held[:])*20_000 < budget/6 {
		t.Errorf("one partition after the other has held %v messages", held)
	}
}

func TestOnePartitionOfManyReachesItsNumberOfSmallMessages(t *testing.T) {
	t.Parallel()
	b := readahead.New(budget)
	b.Open("payments", "a", workers)
	r := partitions(b.Open("orders", "a", workers), 64, 1500)[0]
	for range 2 {
		if got := fill(r); got != maxMessages {
			t.Errorf("the partition holds %d messages, want %d", got, maxMessages)
		}
		drain(r)
	}
}

// Each read is a round trip to the broker.
func TestReadsOfSmallMessagesStayLarge(t *testing.T) {
	t.Parallel()
	const events = 20_000
	all := partitions(readahead.New(budget).Open("orders", "a", workers), 16, 1200)
	for range events {
		fill(all...)
		for _, r := range all {
			r.Done(r.cost)
			r.held--
		}
	}
	for i, r := range all {
		if r.reads > events/300 {
			t.Errorf("partition %d has needed %d reads for %d events", i, r.reads, events)
		}
	}
}

// Otherwise a read of the large messages would ask for far too many.
func TestEachPartitionExpectsItsOwnSize(t *testing.T) {
	t.Parallel()
	a := readahead.New(budget).Open("orders", "a", workers)
	large, small := partitions(a, 1, 100_000)[0], partitions(a, 15, 1000)
	for range 2 {
		fill(large)
		drain(large)
		fill(small...)
		drain(small...)
		if room, _ := large.Room(); room*large.cost > budget/16 {
			t.Errorf("the partition may read %d large messages", room)
		}
	}
}

func TestStuckTopicLeavesPartOfThePoolToItsGroup(t *testing.T) {
	t.Parallel()
	b := readahead.New(budget)
	stuck, healthy := partitions(b.Open("payments", "a", workers), 16, 1500), partitions(b.Open("orders", "a", workers), 16, 1500)[0]
	for range 2 {
		fill(stuck...)
		for _, r := range stuck { // a last fetch may exceed the room
			r.Add(200, 200*r.cost)
			r.held += 200
		}
		if got := fill(healthy); got != maxMessages {
			t.Errorf("the partition holds %d messages beside a stuck topic, want %d", got, maxMessages)
		}
		drain(healthy)
		drain(stuck...)
	}
}

// work finishes the given number of messages of each partition, and reads whenever there is room.
func work(messages int, all ...*reader) (held int) {
	for range messages {
		fill(all...)
		for _, r := range all {
			r.Done(r.cost)
			r.held--
		}
	}
	return fill(all...)
}

func TestOnlyAWorkingGroupBorrowsFromIdleOnes(t *testing.T) {
	t.Parallel()
	const groups, cost = 8, 6000
	const share = budget / groups / cost // in messages
	b := readahead.New(budget)
	busy := partitions(b.Open("orders", "busy", workers), 16, cost)
	var others []*reader
	for g := range groups - 1 {
		others = append(others, partitions(b.Open("orders", string(rune('a'+g)), workers), 16, cost)...)
	}
	alone := fill(others...)
	drain(others...)
	for range 2 {
		if held := fill(busy...); held > share {
			t.Errorf("a stuck group holds %d messages, want at most %d", held, share)
		}
		if held := work(500, busy...); held < groups*share/3 || held > groups*share*3/4 {
			t.Errorf("a working group holds %d messages, and the budget has room for %d", held, groups*share)
		}
		if held := fill(others...); held != alone {
			t.Errorf("the other groups hold %d messages beside the borrower, and %d alone", held, alone)
		}
		if held := work(500, busy...); held > share {
			t.Errorf("the group holds %d messages beside busy ones, want at most %d", held, share)
		}
		drain(busy...)
		drain(others...)
	}
}

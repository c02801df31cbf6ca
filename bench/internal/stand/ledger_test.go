package stand

import (
	"context"
	"testing"
)

// A measurement counts only if all work was done. The ledger must detect events that are lost,
// doubled or out of order.
func TestLedgerDetectsIncompleteWork(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		seen            []string
		check, checkAll bool // whether Check and CheckAll return no error
	}{
		"all":              {[]string{"0/0", "1/0", "0/1", "1/1"}, true, true},
		"other interleave": {[]string{"0/0", "0/1", "1/0", "1/1"}, true, true},
		"one lost":         {[]string{"0/0", "1/0", "0/1"}, false, false},
		"one doubled":      {[]string{"0/0", "1/0", "0/0", "0/1", "1/1"}, false, true},
		"out of order":     {[]string{"0/1", "1/0", "0/0", "1/1"}, false, false},
		"unknown key":      {[]string{"0/0", "1/0", "0/1", "1/1", "2/0"}, false, false},
		"no name":          {[]string{"0/0", "1/0", "0/1", "1/1", "x"}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := NewLedger(2, 4)
			for _, event := range c.seen {
				l.See(event)
			}
			if err := l.Check(true); (err == nil) != c.check {
				t.Errorf("Check: %v", err)
			}
			if err := l.CheckAll(); (err == nil) != c.checkAll {
				t.Errorf("CheckAll: %v", err)
			}
		})
	}
}

func TestLedgerWaitsForAll(t *testing.T) {
	t.Parallel()
	l := NewLedger(1, 2)
	l.See("0/0")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := l.Await(ctx); err == nil {
		t.Error("Await returned after one of two events")
	}
	l.See("0/1")
	if err := l.Await(t.Context()); err != nil {
		t.Error(err)
	}
}

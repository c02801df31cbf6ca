package bustest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// The pauses between two checks of [Kit.Settle] if nothing wakes it, and the maximum number of
// entries that a failure names.
const (
	firstPause   = time.Millisecond
	longestPause = time.Minute
	lastCheck    = 100 * time.Millisecond // for the check at the deadline, which says what is left
	realPause    = 20 * time.Millisecond
)

// Settle waits until all work is done: no event is in flight or waiting for a retry, all
// [bus.Watch] functions have returned, and every watched outbox is empty. In a synctest bubble,
// this takes as much virtual time as the retries need.
//
// Settle ignores rows that the broker has permanently rejected, and events scheduled for later (see
// [Kit.Advance]). It also ignores saga events and deadlines that are blocked by a dead letter.
//
// After the [WithPatience] timeout, Settle fails the test and reports the remaining work. It fails
// immediately if a process has exited unexpectedly, or if no running process could finish the work.
func (k *Kit) Settle() {
	k.tb.Helper()
	if k.order != nil {
		k.order.deliverAll()
		return
	}
	k.wait(k.left)
}

// wait returns when describe finds nothing left to wait for.
func (k *Kit) wait(describe func(deadline time.Time) string) {
	k.tb.Helper()
	pause, most := firstPause, realPause
	if k.bubble {
		most = longestPause
	}
	deadline := time.Now().Add(k.cfg.patience)
	for {
		if k.bubble {
			synctest.Wait()
		}
		moves := k.moves.Load()
		left := describe(deadline)
		switch {
		case k.moves.Load() != moves:
			continue // something changed during the check
		case left == "":
			return
		case k.processes.idle() != "":
			k.tb.Fatalf("bustest: settle: %s\n%s", k.processes.idle(), k.seen.report(left))
		case !time.Now().Before(deadline):
			k.tb.Fatalf("bustest: settle: not within %v\n%s", k.cfg.patience, k.seen.report(left))
		}
		select {
		case <-k.changed:
			pause = firstPause
		case <-time.After(min(pause, time.Until(deadline))):
			pause = min(2*pause, most)
		}
	}
}

// left describes what is not settled. It returns an empty string if everything is. It checks the
// databases last, and only until the deadline, because a test may keep the only connection.
func (k *Kit) left(deadline time.Time) string {
	if n := k.broker.Held() + k.order.held(); n > 0 {
		return fmt.Sprintf("%d messages are in transit, being handled or waiting for a retry", n)
	}
	ctx, cancel := checkUntil(deadline)
	defer cancel()
	inInbox := k.replays.left(ctx) // before the outboxes, because a handler may record events
	if inInbox != "" && time.Now().Before(deadline) {
		return inInbox // the outboxes are slow to ask, and only the last check needs to name them
	}
	return cmp.Or(k.databases.left(ctx), inInbox, k.processes.leftInWatchers(ctx))
}

func checkUntil(deadline time.Time) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), max(time.Until(deadline), lastCheck))
}

func (w *databases) left(ctx context.Context) string {
	for i, d := range w.all() {
		depth, err := d.store.Status(ctx)
		if err != nil {
			return fmt.Sprintf("outbox %d: %v (connections in use: %d of %d)", i+1, err, d.db.Stats().InUse, d.db.Stats().MaxOpenConnections)
		}
		if n := depth.Pending + depth.Held; n > 0 {
			return fmt.Sprintf("outbox %d has %d rows to publish, %d of them waiting", i+1, n, depth.Held)
		}
	}
	return ""
}

// idle explains why nothing can settle the rest. It returns an empty string if something can.
func (p *processes) idle() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case len(p.broken) > 0:
		return fmt.Sprintf("a process has ended: %v", p.broken[0])
	case p.count == 0:
		return "nothing is running: call Start first"
	}
	return ""
}

// logFailures adds the errors of handlers to the output of a failed test. They often explain why an effect
// is missing, also if the test has looked for it in its own tables.
func (j *journal) logFailures(tb testing.TB) {
	tb.Helper()
	defer func() { _ = recover() }() // a stand-in for testing.TB, as in the examples, may lack Failed and Logf
	j.mu.Lock()
	defer j.mu.Unlock()
	if failed := j.failed; len(failed) > 0 && tb.Failed() {
		tb.Logf("bustest: handlers have failed %d times, last:\n%s", len(failed), lines(failed[max(len(failed)-longest, 0):]))
	}
}

// report lists what is not settled.
func (j *journal) report(left string) string {
	b := new(strings.Builder)
	fmt.Fprintf(b, "  %s\n", left)
	j.mu.Lock()
	defer j.mu.Unlock()
	var names []string
	for at := range maps.Keys(j.hands) {
		names = append(names, fmt.Sprintf("    in a handler: %s group=%s key=%s id=%s\n", at.topic, at.group, at.key, at.id))
	}
	slices.Sort(names)
	for _, n := range names[:min(len(names), longest)] {
		b.WriteString(n)
	}
	if n := len(j.failed); n > 0 {
		fmt.Fprintf(b, "    failed last: %s\n", j.failed[n-1])
	}
	return strings.TrimSuffix(b.String(), "\n")
}

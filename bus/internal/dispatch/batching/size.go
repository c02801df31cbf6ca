package batching

import "time"

// [Each] handles the events of a batch sequentially. A larger batch then saves transactions, but also
// serializes calls that could run in parallel, so its size is derived from measurements. Other batch
// handlers may take the same time for any number of events, and keep the configured size.

const (
	// targetRatio is the intended ratio of a batch's calls to its transaction's overhead. A larger
	// batch could save at most a tenth of the time.
	targetRatio = 10
	// minWork is the time that the calls of a batch may always take.
	minWork = 5 * time.Millisecond
	// backlogParts is the number of parts into which a full batch is divided during a backlog. The
	// broker then delivers an event only when another one ends, so a few full batches would leave
	// most connections idle while each of their calls waits for the network.
	backlogParts = 4
)

// timing contains moving averages. Both are zero unless the handler uses [Each].
type timing struct {
	call     time.Duration // of one event
	overhead time.Duration // of one transaction, without its calls
}

func (t *timing) record(run *Run, total time.Duration) {
	calls, inCalls := time.Duration(run.calls.Load()), time.Duration(run.inCalls.Load())
	if calls == 0 {
		return
	}
	sample := timing{call: inCalls / calls, overhead: max(total-inCalls, 0)}
	if *t == (timing{}) {
		*t = sample
	}
	t.call += (sample.call - t.call) / 4
	t.overhead += (sample.overhead - t.overhead) / 4
}

// slowCalls reports whether one call takes longer than sharing a transaction saves. Using a free slot
// is then better than filling a batch.
func (t *timing) slowCalls() bool { return t.call > max(t.overhead, minWork/targetRatio) }

// batchSize returns the size of a full batch, given the number of queued and running events.
func (t *timing) batchSize(c *Config, events int) int {
	if t.call == 0 {
		return c.Size
	}
	n := int(max(targetRatio*t.overhead, minWork) / t.call)
	switch share := events / c.Concurrency; {
	case t.slowCalls(): // leave events for all concurrent calls
		n = min(n, share)
	case events >= Pipelined*c.Size:
		n = min(n, max(share, c.Size/backlogParts))
	}
	return min(max(n, 1), c.Size)
}

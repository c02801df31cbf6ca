package outage

import "time"

// After a stop there is a gap between the starts of two calls. Each success shortens it by 5 %, and each
// failure lengthens it by half. Without failures it is gone after about 140 calls and five seconds. If
// the called system limits its rate, the gap settles where about one call in nine is refused.
const (
	gapFirst = 250 * time.Millisecond // above it, a failure doubles the gap
	gapMost  = 1500 * time.Millisecond
	gapLeast = 200 * time.Microsecond
	// calmFor ends the pace of a subscription that has too few events to shorten the gap.
	calmFor = time.Minute

	// Too many calls are not the cause of the failures if two calls fail after more than a second of
	// rest, or if eight in a row fail at a slow pace. Good events must not wait because of bad ones, so
	// failures then do not slow the pace for uselessFor.
	gapRested          = 1100 * time.Millisecond
	restedFailuresMost = 2
	slowFailuresMost   = 8
	uselessFor         = 10 * time.Minute
)

// pace limits the rate of calls after a stop.
type pace struct {
	gap            time.Duration // zero: no limit
	due            time.Time     // of the next call
	until          time.Time
	slowFailures   int // since the last success
	restedFailures int

	// A call of a batch handler may have batch more events than one. Each success adds one, so batches
	// double. joining is how many may still join the current call.
	batch, joining int

	uselessUntil time.Time
}

func (p *pace) applies(now time.Time) bool { return p.gap > 0 && now.Before(p.until) }

func (p *pace) useless(now time.Time) bool { return now.Before(p.uselessUntil) }

func (p *pace) ask(now time.Time, batched bool) Answer {
	switch {
	case !p.applies(now):
		p.gap = 0
		return Answer{}
	case batched && p.joining > 0 && now.Before(p.due):
		p.joining--
		return Answer{Ticket: Ticket{gap: p.gap}}
	case now.Before(p.due):
		return Answer{Wait: p.due.Sub(now)}
	default:
		p.due, p.joining = now.Add(p.gap), p.batch
		return Answer{Ticket: Ticket{gap: p.gap}}
	}
}

// resume begins the pace. A short stop may have been chance, and costs little.
func (p *pace) resume(now time.Time, stopped time.Duration) {
	if p.useless(now) && stopped < time.Minute {
		return
	}
	if !p.applies(now) {
		p.gap = 0
	}
	p.gap = max(p.gap, min(stopped, gapFirst), intervalLeast)
	p.batch, p.joining = 0, 0
	p.due, p.until, p.uselessUntil = now.Add(p.gap), now.Add(calmFor), time.Time{}
}

func (p *pace) faster() {
	p.batch++
	if p.gap -= p.gap / 20; p.gap < gapLeast {
		p.gap = 0
	}
	if p.slowFailures = 0; p.gap < gapFirst {
		p.restedFailures = 0
	}
}

// slower notes the failure of a call that began with this gap. So calls that fail together slow the
// pace only once.
func (p *pace) slower(now time.Time, gap time.Duration) {
	if gap == 0 || p.useless(now) {
		return
	}
	p.batch /= 2
	longer := gap + gap/2
	if gap > gapFirst {
		longer = min(2*gap, gapMost)
	}
	if longer > p.gap {
		p.gap, p.due = longer, now.Add(longer)
	}
	p.until = now.Add(calmFor)
	if gap >= gapRested {
		p.restedFailures++
	}
	if gap >= gapFirst/2 {
		p.slowFailures++
	}
	if p.slowFailures == slowFailuresMost || p.restedFailures == restedFailuresMost {
		*p = pace{uselessUntil: now.Add(uselessFor)}
	}
}

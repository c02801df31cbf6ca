package outage

import "time"

// After a stop there is a gap between the starts of two calls. Each success shortens it by 5 %, and each
// failure lengthens it by half. Without failures it is gone after about 140 calls and five seconds. If
// the called system limits its rate, the gap settles where about one call in nine is refused.
const (
	gapMost  = 250 * time.Millisecond
	gapLeast = 200 * time.Microsecond
	// calmFor ends the pace of a subscription that has too few events to shorten the gap.
	calmFor = 30 * time.Second

	// If this many calls fail although the gap is long, too many calls are not the cause. Good events
	// must not wait because of bad ones, so failures do not slow the pace for uselessFor.
	slowFailuresMost = 8
	uselessFor       = 10 * time.Minute
)

// pace limits the rate of calls after a stop.
type pace struct {
	gap          time.Duration // zero: no limit
	due          time.Time     // of the next call
	until        time.Time
	slowFailures int
	uselessUntil time.Time
}

func (p *pace) applies(now time.Time) bool { return p.gap > 0 && now.Before(p.until) }

func (p *pace) useless(now time.Time) bool { return now.Before(p.uselessUntil) }

func (p *pace) ask(now time.Time) Answer {
	switch {
	case !p.applies(now):
		p.gap = 0
		return Answer{}
	case now.Before(p.due):
		return Answer{Wait: p.due.Sub(now)}
	default:
		p.due = now.Add(p.gap)
		return Answer{Ticket: Ticket{Alone: true, gap: p.gap}}
	}
}

// resume begins the pace. A short stop may have been chance, and costs little.
func (p *pace) resume(now time.Time, stopped time.Duration) {
	if p.useless(now) && stopped < time.Minute {
		return
	}
	p.gap = min(max(p.gap, stopped, intervalLeast), gapMost)
	p.due, p.until, p.uselessUntil = now.Add(p.gap), now.Add(calmFor), time.Time{}
}

func (p *pace) faster() {
	if p.gap -= p.gap / 20; p.gap < gapLeast {
		p.gap = 0
	}
	if p.gap < gapMost/2 {
		p.slowFailures = 0
	}
}

// slower notes the failure of a call that began with this gap. So calls that fail together slow the
// pace only once.
func (p *pace) slower(now time.Time, gap time.Duration) {
	if gap == 0 || p.useless(now) {
		return
	}
	p.gap, p.until = max(p.gap, min(gap+gap/2, gapMost)), now.Add(calmFor)
	if gap >= gapMost/2 {
		p.slowFailures++
	}
	if p.slowFailures == slowFailuresMost {
		*p = pace{uselessUntil: now.Add(uselessFor)}
	}
}

package recurrence

import (
	"context"
	"time"
)

const (
	// abandonedAfter is how long a due time of another rule may pass before a process concludes that no
	// process has that rule any more.
	abandonedAfter = 30 * time.Second
	// longestRest limits a wait, because a failover may take a row back, and clocks drift.
	longestRest = time.Hour
)

// State is the row of a schedule. The zero value stands for a missing row. Times are seconds since 1970.
type State struct {
	// Rule is that of the process that started last. During a rollout, processes with another rule record
	// their due times too.
	Rule string
	// No due time up to Done will be recorded any more. Done never falls.
	Done int64
	// Last is the latest due time that was recorded, and Next the next one of Rule. Both may be zero.
	Last, Next int64
}

// Step is what a process does with a row. It records an event only if it is the one that changes the row.
type Step struct {
	State State
	// Due is the time to record, or zero. Skipped counts the earlier ones that get no event.
	Due     time.Time
	Skipped int
	// Rest is the time until the process must look again.
	Rest time.Duration
}

// Plan returns the step of a process with this rule. starts is true for its first look.
func (r Rule) Plan(row State, now time.Time, starts bool) Step {
	step := Step{State: row, Rest: longestRest}
	s, mine := &step.State, r.String()
	abandoned := time.Unix(row.Next, 0).Add(abandonedAfter)
	switch {
	case row.Rule == "" && r.spec == nil:
		return step
	case row.Rule == mine:
	case starts || row.Rule == "":
		s.Rule = mine
		s.Done = max(row.Done, r.begin(row, now))
	case row.Next == 0:
	case now.Before(abandoned):
		step.Rest = min(step.Rest, abandoned.Sub(now))
	default:
		s.Rule = mine
	}

	coming := r.Next(time.Unix(s.Done, 0))
	for ; !coming.IsZero() && !coming.After(now); coming = r.Next(coming) {
		if !step.Due.IsZero() {
			step.Skipped++
		}
		step.Due = coming
		s.Done = coming.Unix()
		s.Last = s.Done
	}
	var next int64
	if !coming.IsZero() {
		next = coming.Unix()
		step.Rest = min(step.Rest, coming.Sub(now))
	}
	if s.Rule == mine {
		s.Next = next
	}
	return step
}

// begin returns the time after which a new or changed rule counts. That is now, unless the former rule
// still owes a time that the new one has too.
func (r Rule) begin(row State, now time.Time) int64 {
	if owed := row.Next; owed != 0 && owed <= now.Unix() && r.Next(time.Unix(owed-1, 0)).Unix() == owed {
		return owed - 1
	}
	return now.Unix()
}

type aheadKey struct{}

// Ahead returns a context for the test kit. With it, Outbox.RunSchedules looks once, as if the
// database's clock were d ahead, and then returns.
func Ahead(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, aheadKey{}, d)
}

// AheadBy returns the value of [Ahead].
func AheadBy(ctx context.Context) (d time.Duration, once bool) {
	d, once = ctx.Value(aheadKey{}).(time.Duration)
	return d, once
}

package fakeaws

import (
	"math/rand/v2"
	"time"
)

// chooser decides where AWS may choose. The zero value always takes the plain choice. The lock of
// the broker protects it.
type chooser struct {
	random *rand.Rand
	late   time.Duration // stands for each "up to 60 seconds" of AWS's documentation
}

func (c chooser) seeded() bool { return c.random != nil }

// oneIn returns true for one of n calls.
func (c chooser) oneIn(n int) bool { return c.seeded() && c.random.IntN(n) == 0 }

// below returns a number from 0 to n-1. The plain choice is 0.
func (c chooser) below(n int) int {
	if !c.seeded() {
		return 0
	}
	return c.random.IntN(n)
}

// upTo returns no time, the longest time, or one between them.
func (c chooser) upTo(longest time.Duration) time.Duration {
	switch c.below(4) {
	case 0, 1:
		return 0
	case 2:
		return time.Duration(c.random.Int64N(int64(longest) + 1))
	}
	return longest
}

// shuffled reorders the results of a batch, which callers must match by their ids.
func shuffled[T any](c chooser, results []T) []T {
	if c.seeded() {
		c.random.Shuffle(len(results), func(i, j int) { results[i], results[j] = results[j], results[i] })
	}
	return results
}

// quota counts the requests of the current second.
type quota struct {
	second time.Time
	used   map[string]int
}

// exceeds counts n requests, unless they would exceed the limit for this name.
func (q *quota) exceeds(name string, n, limit int) bool {
	if now := time.Now(); now.Sub(q.second) >= time.Second {
		q.second, q.used = now, make(map[string]int)
	}
	if q.used[name]+n > limit {
		return true
	}
	q.used[name] += n
	return false
}

// attributes are those of a queue or a subscription. A change may need time to take effect.
type attributes struct {
	inEffect map[string]string
	changes  []change // in order
}

type change struct {
	name, value string
	due         time.Time
}

func (a *attributes) set(name, value string, after time.Duration) {
	a.changes = append(a.changes, change{name, value, time.Now().Add(after)})
}

// now returns the attributes that are in effect.
func (a *attributes) now() map[string]string {
	for len(a.changes) > 0 && !a.changes[0].due.After(time.Now()) {
		a.inEffect[a.changes[0].name] = a.changes[0].value
		a.changes = a.changes[1:]
	}
	return a.inEffect
}

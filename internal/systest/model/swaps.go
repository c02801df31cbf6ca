package model

import "slices"

// SecondTry is a change of broker that begins again after it was taken back. At that time the groups had
// finished the old broker's messages, and the new broker still had copies from the first try.
type SecondTry struct {
	At Time
	// Parked has the ids of the events that an inbox had at that time.
	Parked []string
}

// secondTries checks that such copies have no effect, even in a group that has deleted their ids.
func (c *checker) secondTries() {
	for _, try := range c.SecondTries {
		for _, s := range c.stories {
			resent := slices.ContainsFunc(s.sent, func(at Time) bool { return at > try.At })
			again := len(s.effects) > 1 && c.End.Effects[s.effects[0]].At < try.At && c.appliedAfter(s, try.At)
			if again && !resent && !slices.Contains(try.Parked, s.ID) {
				c.blame(s, OneState, "applied again by the second try of a change of broker")
			}
		}
	}
}

package model

import (
	"fmt"
	"slices"
	"strings"
)

// Twin is an id that two sources have each used for an unreadable message. At is before the first one.
type Twin struct {
	ID string
	At Time
}

// twins checks that two unreadable messages with one id have one record each. If the first was erased
// before the second came, the audit may say instead that a message was skipped.
func (c *checker) twins() {
	for _, g := range c.Groups {
		for _, twin := range c.Twins {
			records := func(of ...Status) int {
				return count(c.End.Records, func(r Record) bool {
					return r.Group == g.Name && strings.HasPrefix(r.ID, twin.ID) && slices.Contains(of, r.Status)
				})
			}
			letters := records(Dead, Discarded)
			erased := slices.ContainsFunc(c.Orders, func(o Order) bool { return o.Group == g.Name && o.ID == twin.ID && o.Action == Erase })
			want := 2
			if twin.At < g.Joined {
				want = 0
			} else if erased && letters == 1 && records(Skipped) > 0 {
				want = 1
			}
			if letters != want {
				detail := fmt.Sprintf("%s has %d in %s", twin.ID, letters, g.Name)
				c.found = append(c.found, Violation{Promise: OneState, Rule: "two sources with one id do not have two letters", Group: g.Name, Detail: detail})
			}
		}
	}
}

// twinsEnd checks that no redriven twin still waits. No dead letter holds its key.
func (c *checker) twinsEnd() {
	for _, r := range c.End.Records {
		id, _, _ := strings.Cut(r.ID, "#")
		if r.Status == Waiting && slices.ContainsFunc(c.Twins, func(t Twin) bool { return t.ID == id }) {
			c.reportf(WorkEnds, "waits without a dead letter", "%s in %s", r.ID, r.Group)
		}
	}
}

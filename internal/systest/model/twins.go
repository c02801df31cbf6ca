package model

import (
	"fmt"
	"slices"
	"strings"
)

// twins checks that two unreadable messages with one id have one record each. If the first was erased
// before the second came, the audit may say instead that a message was skipped.
func (c *checker) twins() {
	for _, g := range c.Groups {
		for _, id := range c.Twins {
			records := func(of ...Status) int {
				return count(c.End.Records, func(r Record) bool {
					return r.Group == g.Name && strings.HasPrefix(r.ID, id) && slices.Contains(of, r.Status)
				})
			}
			letters := records(Dead, Discarded)
			erased := slices.ContainsFunc(c.Orders, func(o Order) bool { return o.Group == g.Name && o.ID == id && o.Action == Erase })
			if excused := letters == 1 && records(Skipped) > 0 && erased || letters < 2 && g.From != 0; letters != 2 && !excused {
				detail := fmt.Sprintf("%s has %d in %s", id, letters, g.Name)
				c.found = append(c.found, Violation{Promise: OneState, Rule: "two sources with one id do not have two letters", Group: g.Name, Detail: detail})
			}
		}
	}
}

// twinsEnd checks that no redriven twin still waits. No dead letter holds its key.
func (c *checker) twinsEnd() {
	for _, r := range c.End.Records {
		if id, _, _ := strings.Cut(r.ID, "#"); r.Status == Waiting && slices.Contains(c.Twins, id) {
			c.reportf(WorkEnds, "waits without a dead letter", "%s in %s", r.ID, r.Group)
		}
	}
}

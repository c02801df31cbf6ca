package model

import (
	"slices"
	"time"
)

// Comparison is what `seambus verify` has reported about a group and a topic.
type Comparison struct {
	Group, Topic     string
	Missing, Orphans []string // ids
	// Late is not zero if the report warns that an orphan may be an event that was applied so long after its write.
	Late time.Duration
	// Final is true if the work had ended, and the outbox still had all events. Only then are the counts
	// checked.
	Final bool
	// Waiting includes held events. Dropped are stale or discarded.
	Applied, Dead, Waiting, Dropped, Unknown int
}

// comparisons checks that operators can believe what they are told about promise 1.
func (c *checker) comparisons() {
	for i := range c.Comparisons {
		v := &c.Comparisons[i]
		for _, id := range v.Missing {
			if v.Final || !slices.Contains(c.Lost, id) {
				c.falseAlarm(v, id, "reported as missing, but not lost")
			}
		}
		for _, id := range v.Orphans {
			if s := c.byID[groupID{v.Group, id}]; s == nil || v.Late == 0 || !c.appliedAfter(s, s.write.Begin+v.Late) {
				c.falseAlarm(v, id, "reported as lost by its producer")
			}
		}
		if v.Final {
			c.finalCounts(v)
		}
	}
}

func (c *checker) falseAlarm(v *Comparison, id, rule string) {
	if s := c.byID[groupID{v.Group, id}]; s != nil {
		c.blame(s, OneState, rule)
	} else {
		c.reportf(OneState, rule, "%s in %s", id, v.Group)
	}
}

func (c *checker) finalCounts(v *Comparison) {
	var applied, dead, waiting, dropped, older int
	for _, s := range c.stories {
		switch {
		case s.group.Name != v.Group || s.write.Topic != v.Topic || s.SnapshotFor != "":
		case s.group.KeepsIDs > 0: // its records are gone
			return
		case s.applied():
			applied++
		case s.is(Dead):
			dead++
		case s.is(Waiting):
			waiting++
		case s.is(Dropped, Stale, Discarded), len(s.erasures) > 0, c.keyHas(s, func(o *story) bool { return o.contains(s) }):
			dropped++
		default:
			older++
		}
	}
	dropped += c.erasedTimers(v.Topic)
	got, want := [...]int{v.Applied, v.Dead, v.Waiting, v.Dropped, v.Unknown}, [...]int{applied, dead, waiting, dropped, older}
	if got != want {
		c.reportf(OneState, "comparison has wrong counts", "applied, dead, waiting, dropped and unknown of %s in %s are %v, want %v", v.Topic, v.Group, got, want)
	}
}

package ratelimit

import (
	"maps"
	"slices"
	"time"
)

// reserve is the part of the limit that is divided evenly, also among idle and silent processes.
const reserve = 0.1

// member is what a process has stored with its last heartbeat. Rates are events a second.
type member struct {
	At     time.Time `json:"at"`     // by the clock of the database
	Limit  float64   `json:"limit"`  // of the group, as this process is configured
	Wanted float64   `json:"wanted"` // zero if it is idle
	Share  float64   `json:"share"`  // what it may use during its lease
	Floor  float64   `json:"floor"`  // what it may use afterwards
}

// members are the processes of a group, by a random id.
type members map[string]member

// renew stores me with a new share, and returns it. A process takes only what no other one holds. If
// that is less than its fair share, the others give up the rest with their next heartbeats.
func (all members) renew(id string, me member) member {
	all[id] = me
	maps.DeleteFunc(all, func(_ string, m member) bool { return me.At.Sub(m.At) > forgetAfter })
	limit := me.Limit
	for _, m := range all {
		if me.At.Sub(m.At) <= idleBeat+lease {
			limit = min(limit, m.Limit)
		}
	}
	floor := limit * reserve / float64(len(all))
	free, forBusy := limit, limit
	var wishes []float64
	for _, m := range all {
		if me.At.Sub(m.At) > lease {
			m.Share, m.Wanted = m.Floor, 0
		}
		if free -= m.Share; m.Wanted > 0 {
			wishes = append(wishes, max(m.Wanted, floor))
		} else {
			forBusy -= max(m.Share, floor)
		}
	}
	fair := floor
	if me.Wanted > 0 {
		fair = max(floor, fairShare(forBusy, wishes, max(me.Wanted, floor)))
	}
	me.Share = max(0, min(fair, free))
	me.Floor = min(floor, me.Share)
	all[id] = me
	return me
}

// fairShare returns the part of total for one of the wishes. Small wishes are met, and large ones get
// equal parts of the rest. If all are met, each also gets an equal part of what is left.
func fairShare(total float64, wishes []float64, own float64) float64 {
	slices.Sort(wishes)
	for i, wish := range wishes {
		if equal := total / float64(len(wishes)-i); wish >= equal {
			return min(own, equal)
		}
		total -= wish
	}
	return own + total/float64(len(wishes))
}

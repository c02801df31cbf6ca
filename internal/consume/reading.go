package consume

import "time"

// Forever stands for no time limit. It is a number, so that each reader of a stored retention can
// calculate with it.
const Forever = 100 * 365 * 24 * time.Hour

// gapMemory is how long a gap is remembered. It is longer than an outbox keeps events by default.
const gapMemory = 28 * 24 * time.Hour

// Broker is what a bus knows about the broker of a subscription.
type Broker struct {
	// Keeps is how long the broker may have an event that the group has finished. It is [Forever] if
	// there is no limit, or if the broker has not answered.
	Keeps time.Duration
	// Expiry is when the broker deletes an event that the group has not read. Zero means never, and a
	// negative value that the broker has not answered.
	Expiry time.Duration
	// Paused is true if the group reads nothing.
	Paused bool
}

// Reading says how far a group has read its topic. The inbox keeps ids by it, and package verify learns
// from it whether events may have expired unread. Times are in microseconds since 1970.
type Reading struct {
	// Confirmed is the time up to which the broker has confirmed that the group has finished its
	// events. Zero means never. Only this time proves that an event is no longer waiting.
	Confirmed int64 `json:"confirmed,omitempty"`
	// Reached estimates the same time. It also advances while the group runs on a broker that does not
	// report the age of its backlog, because a busy group would otherwise keep its IDs forever.
	Reached int64 `json:"reached"`
	// Strict is true if the group's ids expire however far it has read.
	Strict bool `json:"strict,omitempty"`
	// Expiry is the last known [Broker.Expiry].
	Expiry time.Duration `json:"expiry,omitempty"`
	// A gap is a time in which the group was further behind than Expiry. Events that were published
	// after GapFrom may have expired unread. GapSeen is when that was last so.
	GapFrom int64 `json:"gap_from,omitempty"`
	GapSeen int64 `json:"gap_seen,omitempty"`
}

// At returns r with the gap that the group has at the time now.
func (r Reading) At(now int64) Reading {
	if now-r.GapSeen > gapMemory.Microseconds() {
		r.GapFrom, r.GapSeen = 0, 0
	}
	if r.Expiry > 0 && now-r.Reached > r.Expiry.Microseconds() {
		if r.GapSeen = now; r.GapFrom == 0 {
			r.GapFrom = r.Reached
		}
	}
	return r
}

// Next returns r after a look at the broker. behind is the age of the oldest waiting event, and negative
// if it is unknown. In that case, running says whether to assume that the group has caught up.
func (r Reading) Next(expiry, behind time.Duration, running bool, now int64) Reading {
	r = r.At(now)
	if behind >= 0 {
		r.Confirmed = max(r.Confirmed, now-behind.Microseconds())
	}
	if r.Reached == 0 || behind < 0 && running {
		r.Reached = max(r.Reached, now)
	}
	r.Reached = max(r.Reached, r.Confirmed)
	if expiry >= 0 {
		r.Expiry = expiry
	}
	return r
}

// Unfinished returns the time from which a broker may have events that the group has not finished.
func (r Reading) Unfinished() int64 {
	if r.GapFrom != 0 { // in a change of broker, the other one may have them
		return r.GapFrom
	}
	return r.Reached
}

package outboxstore

import (
	"cmp"
	"database/sql"
	"slices"
	"time"
)

// NotChecked is the value of [Member.Unreachable] while a relay has no reason to check its brokers.
const NotChecked = -1

// Member is what a relay stores about itself with each renewal.
type Member struct {
	// Owner is the relay's name; see [Owner].
	Owner string `json:"owner"`
	// MaxActive is how many relays may divide the ranges. The others are on standby. If the live relays
	// disagree, the highest value applies. Zero means no limit, and that the relay never checks its brokers;
	// it is the column's default.
	MaxActive int `json:"maxActive"`
	// Unreachable is the number of brokers that the relay cannot reach, or [NotChecked].
	Unreachable int `json:"unreachable"`
}

// peer is a live relay.
type peer struct {
	Member

	Ranges int   `json:"ranges"` // the number of its leases
	Until  int64 `json:"until"`  // microseconds until it expires
}

// assign fills in what follows from the live relays. Every relay applies the same rules to the same rows,
// so no leader has to coordinate them.
func (c *Claim) assign(self peer, others []peer) {
	c.Relays, c.Share = len(others)+1, shareOf(self, others)
	c.BrokerLost, c.Successor, c.Takeover = self.Unreachable > 0, false, time.Time{}
	for _, p := range others {
		c.BrokerLost = c.BrokerLost || p.Unreachable > 0
		c.Successor = c.Successor || p.MaxActive == 0 || p.Unreachable != NotChecked && p.Unreachable < self.Unreachable
		if p.Ranges > 0 {
			c.Takeover = older(c.Takeover, inIf(sql.NullInt64{Int64: p.Until, Valid: true}))
		}
	}
}

// shareOf returns how many ranges a relay should hold. All active relays hold the same number. If the
// ranges do not divide evenly, those whose names sort first hold one more.
func shareOf(self peer, others []peer) int {
	active, limit := append(slices.Clone(others), self), 0
	for _, p := range active {
		limit = max(limit, cmp.Or(p.MaxActive, Ranges))
	}
	if limit < min(len(active), Ranges) {
		slices.SortFunc(active, func(a, b peer) int { return comparePriority(a, b, self.Owner) })
		if active = active[:limit]; !slices.Contains(active, self) {
			return 0
		}
	}
	rank := 0
	for _, p := range active {
		if p.Owner < self.Owner {
			rank++
		}
	}
	if rank < Ranges%len(active) {
		return Ranges/len(active) + 1
	}
	return Ranges / len(active)
}

// comparePriority orders the candidates for the active role. Relays that have leases come first, so a new
// process displaces none. Among standbys, one that is known to reach its brokers is preferred. After that
// the caller is, because it is certainly alive.
func comparePriority(a, b peer, caller string) int {
	if a.Ranges+b.Ranges > 0 {
		return cmp.Or(cmp.Compare(b.Ranges, a.Ranges), cmp.Compare(a.Owner, b.Owner))
	}
	handicap := func(p peer) int {
		n := 4 * p.Unreachable
		if p.Unreachable == NotChecked {
			n = 2
		}
		if p.Owner != caller {
			n++
		}
		return n
	}
	return cmp.Or(cmp.Compare(handicap(a), handicap(b)), cmp.Compare(a.Owner, b.Owner))
}

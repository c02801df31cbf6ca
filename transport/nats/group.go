package nats

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// group is the entry of a group in the bucket. Its times come from the server's clock.
type group struct {
	Stream sighting `json:"stream"`
	// Unchecked is an earlier sighting that checkEnd has not yet compared with the stream.
	Unchecked *sighting `json:"unchecked,omitempty"`
	// Members has the end of each member's lease.
	Members    map[string]time.Time `json:"members"`
	Partitions []slot               `json:"partitions"`

	revision, overflowRevision uint64 // zero if that bucket has no entry
	rewound                    bool   // the result of checkEnd
}

func newGroup() *group { return &group{Members: make(map[string]time.Time)} }

// slot is the state of a partition in a group.
type slot struct {
	position
	Owner string `json:"owner,omitempty"`
	// Token changes each time that a member takes the partition. It fences earlier leases.
	Token uint64 `json:"token,omitempty"`
}

// position says that all messages of a partition before the sequence number Next are finished,
// except those in Open.
type position struct {
	Next uint64   `json:"next"`
	Open []uint64 `json:"open,omitempty"` // ascending
}

// maxOpen keeps an entry with maxPartitions below 1 MiB.
const maxOpen = 1000

// first returns the sequence number at which a reader must begin.
func (p position) first() uint64 {
	if len(p.Open) > 0 {
		return p.Open[0]
	}
	return p.Next
}

// openFrom returns the part of Open from seq on.
func (p position) openFrom(seq uint64) []uint64 {
	i, _ := slices.BinarySearch(p.Open, seq)
	return p.Open[i:]
}

func (p position) finished(seq uint64) bool {
	_, open := slices.BinarySearch(p.Open, seq)
	return seq < p.Next && !open
}

// align removes expired members, and starts at the oldest message if the positions do not belong to
// s. s must have been read after g. reset is true if positions were given up.
func (g *group) align(s *stream) (reset bool, err error) {
	maps.DeleteFunc(g.Members, func(_ string, until time.Time) bool { return until.Before(s.TimeStamp) })
	if !g.fits(s) {
		reset = len(g.Partitions) > 0
		g.Unchecked = nil
		g.Partitions = slices.Repeat([]slot{{position: position{Next: max(s.State.FirstSeq, 1)}}}, len(s.subjects))
	}
	if len(g.Partitions) != len(s.subjects) {
		return false, fmt.Errorf("stream %s has %d subjects, but had %d, which would break per-key ordering: restore its subjects",
			s.Config.Name, len(s.subjects), len(g.Partitions))
	}
	g.Stream = sighting{At: s.TimeStamp, Created: s.Created, LastSeq: s.State.LastSeq, LastTime: s.State.LastTime}
	return reset, nil
}

// fits reports whether the positions belong to s.
func (g *group) fits(s *stream) bool {
	beyond := func(p slot) bool { return p.Next > s.State.LastSeq+1 }
	if len(g.Partitions) == 0 || g.rewound || s.State.LastSeq < g.Stream.LastSeq || slices.ContainsFunc(g.Partitions, beyond) {
		return false
	}
	// Another time of creation proves nothing: a server may change it after an update and a restart.
	renumbered := s.State.FirstSeq <= g.Stream.LastSeq && s.State.FirstTime.After(g.Stream.At)
	return g.Stream.Created.Equal(s.Created) || !renumbered && len(g.Partitions) == len(s.subjects)
}

// stopping ends the id of a member that waits for its last handlers, or is on standby.
const stopping = "/stops"

// rename gives a member the partitions that it had under its other id.
func (g *group) rename(member string) {
	before, marked := strings.CutSuffix(member, stopping)
	if !marked {
		before += stopping
	}
	delete(g.Members, before)
	for i, p := range g.Partitions {
		if p.Owner == before {
			g.Partitions[i].Owner = member
		}
	}
}

// leaseEnd returns the end of a member's lease under either of its ids, or zero if g lacks the member.
func (g *group) leaseEnd(member string) time.Time {
	before := strings.TrimSuffix(member, stopping)
	return slices.MaxFunc([]time.Time{g.Members[before+stopping], g.Members[before]}, time.Time.Compare)
}

// owns reports whether member has partition p under this token.
func (g *group) owns(member string, p int, token uint64) bool {
	return p < len(g.Partitions) && g.Partitions[p].Owner == member && g.Partitions[p].Token == token
}

// staying returns the members that neither stop nor are on standby, in order.
func (g *group) staying() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.Members)), func(id string) bool { return strings.HasSuffix(id, stopping) })
}

// share returns how many partitions a member should own. Only those that stay get some.
func (g *group) share(member string) int {
	staying := g.staying()
	rank := slices.Index(staying, member)
	if rank < 0 {
		return 0
	}
	return (len(g.Partitions) + rank) / len(staying)
}

// take gives partitions without a live owner to member, until it has its share.
func (g *group) take(member string) {
	missing := g.share(member)
	for _, p := range g.Partitions {
		if p.Owner == member {
			missing--
		}
	}
	for i := range g.Partitions {
		p := &g.Partitions[i]
		if _, live := g.Members[p.Owner]; live {
			continue
		}
		if p.Owner = ""; missing > 0 {
			p.Owner = member
			p.Token = max(p.Token, g.revision) + 1 // the revision stands still in the overflow
			missing--
		}
	}
}

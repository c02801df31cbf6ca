package sqllog

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// stopMark follows the name of a member that waits for its last handlers, or is on standby. Such a member
// keeps its own row and its lease, and adds a row with this name. The lease of that row is always over, so
// it never counts as a member.
const stopMark = "/stops"

// onRoll selects the rows of a [roll].
const onRoll = `(expires_at > {now} OR member LIKE '%` + stopMark + `')`

// roll has the names of a group's members whose leases have not ended, and the marks of those that stop,
// in order.
type roll []string

// rollOf reads the roll. After the clock was set back, the lease of a dead member ends too late. So if a
// lease ends more than twice its length from now, rollOf shortens it to its length. A living member has never
// counted on more. The factor of two tolerates small corrections of the clock.
func (s *store) rollOf(ctx context.Context, topic, group string) (names roll, err error) {
	var late []string
	err = s.rows(ctx, func(r *sql.Rows) error {
		var name string
		var left int64
		err := r.Scan(&name, &left)
		if names = append(names, name); leaseIn(name) > 0 && left > 2*leaseIn(name).Microseconds() {
			late = append(late, name)
		}
		return err
	}, `SELECT member, {until expires_at} FROM seambus_log_members WHERE topic = $1 AND grp = $2 AND `+onRoll+` ORDER BY member`, topic, group)
	for _, name := range late {
		if err == nil {
			_, err = s.exec(ctx, renewLease, topic, group, name, leaseIn(name).Microseconds())
		}
	}
	return names, err
}

// Members returns the names of a group's live members. A bus calls it at startup to detect a member
// that uses another inbox.
func (t *Transport) Members(ctx context.Context, topic, group string) ([]string, error) {
	names, err := t.store.rollOf(ctx, topic, group)
	if err != nil {
		return nil, fmt.Errorf("sql: list the members of %q: %w", group, asUnreachable(err))
	}
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, stopMark) }), nil
}

// SessionTimeout returns how long [Transport.Members] lists a member that was killed.
func (t *Transport) SessionTimeout() time.Duration { return t.cfg.Lease }

// nameWithLease returns a member's name. It has the length of the lease, because the members of a group may
// have different ones, and the table has no column for it.
func nameWithLease(id string, lease time.Duration) string {
	return fmt.Sprint(id, "~", lease.Milliseconds()+1) // rounded up
}

// leaseIn returns the lease in a name, or zero for a mark and for a stored name without a lease.
func leaseIn(name string) time.Duration {
	_, text, _ := strings.Cut(name, "~")
	ms, _ := strconv.ParseInt(text, 10, 64)
	return time.Duration(ms) * time.Millisecond
}

func (r roll) has(member string) bool { return slices.Contains(r, member) }

// withOwners adds the owners of partitions whose leases have ended. A member of a sticky subscription that
// returns from an outage counts them for one more lease: they have probably lost the database too, and have
// results of calls that another member would repeat.
func (r roll) withOwners(all []position) roll {
	r = slices.Clone(r)
	for _, p := range all {
		if p.owner != "" && !r.has(p.owner) {
			r = append(r, p.owner)
		}
	}
	slices.Sort(r)
	return r
}

// staying returns the members that do not stop.
func (r roll) staying() []string {
	return slices.DeleteFunc(slices.Clone(r), func(name string) bool { return strings.HasSuffix(name, stopMark) || r.has(name+stopMark) })
}

// first returns the member that tidies the group's rows, or "".
func (r roll) first() string {
	if staying := r.staying(); len(staying) > 0 {
		return staying[0]
	}
	return ""
}

// share returns how many partitions a member gets. One that stops gets none.
func (r roll) share(member string, partitions int) int {
	staying := r.staying()
	switch place := slices.Index(staying, member); {
	case place < 0:
		return 0
	case place < partitions%len(staying):
		return partitions/len(staying) + 1
	default:
		return partitions / len(staying)
	}
}

// start returns the first partition that a member would get if all were free.
func (r roll) start(member string, partitions int) int {
	staying := r.staying()
	place := slices.Index(staying, member)
	if place < 0 {
		return 0
	}
	return place*(partitions/len(staying)) + min(place, partitions%len(staying))
}

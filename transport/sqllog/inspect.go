package sqllog

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/seambus/seambus/transport"
)

var (
	_ transport.Finder    = (*Transport)(nil)
	_ transport.Inspector = (*Transport)(nil)
)

// A group without positions will start at the oldest message that is left.
// The exact position is tried first, because MySQL may read a partition for a range in a subquery.
const (
	firstUnfinished = ` FROM seambus_log f {by key} WHERE f.topic = p.topic AND f.part = p.part AND f.position >= coalesce(o.position, 0)
  ORDER BY f.position LIMIT 1`
	inspectGroup = `SELECT coalesce(sum(behind), 0), coalesce({until min(published)}, 0),
  (SELECT count(*) FROM seambus_log_members m WHERE m.topic = $1 AND m.grp = $2 AND m.expires_at > {now})
FROM (SELECT {end} - coalesce(o.position, (SELECT min(f.position) FROM seambus_log f WHERE f.topic = p.topic AND f.part = p.part)) AS behind,
  coalesce((SELECT f.published_at FROM seambus_log f WHERE f.topic = p.topic AND f.part = p.part AND f.position = o.position),
    CASE WHEN coalesce(o.position, 0) < {end} THEN (SELECT f.published_at` + firstUnfinished + `) END) AS published
  FROM seambus_log_partitions p LEFT JOIN seambus_log_positions o ON o.topic = p.topic AND o.part = p.part AND o.grp = $2
  WHERE p.topic = $1) parts`
)

// Inspect describes a group by its stored positions and its leases; see [transport.Inspector].
func (t *Transport) Inspect(ctx context.Context, topic, group string) (state transport.GroupState, err error) {
	var until int64
	err = t.store.rows(ctx, func(r *sql.Rows) error { return r.Scan(&state.Lag, &until, &state.Members) }, inspectGroup, topic, group)
	if err != nil {
		return state, fmt.Errorf("sql: inspect group %q of topic %q: %w", group, topic, err)
	}
	state.Oldest = max(-time.Duration(until)*time.Microsecond, 0)
	return state, nil
}

const groupRows = `SELECT (SELECT count(*) FROM seambus_log_groups WHERE topic = $1 AND grp = $2)
+ (SELECT count(*) FROM seambus_log_positions WHERE topic = $1 AND grp = $2)`

// FindMissing reports the group if it does not exist in the log; see [transport.Finder]. This also
// covers the topic, which can be removed only after its groups.
func (t *Transport) FindMissing(ctx context.Context, topic, group string) (string, error) {
	what := fmt.Sprintf("group %q of topic %q", group, topic)
	var n int
	if err := t.store.rows(ctx, func(r *sql.Rows) error { return r.Scan(&n) }, groupRows, topic, group); err != nil {
		return "", fmt.Errorf("sql: find %s: %w", what, err)
	}
	if n > 0 {
		return "", nil
	}
	return what, nil
}

package verify

import (
	"context"
	"hash/maphash"
	"math"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
)

// latest describes the last event of a key and a producer that the group has applied, or has parked
// where a repair cannot pass it. Times are in microseconds since 1970.
type latest struct {
	seq, recorded int64
	// live is when the last event was recorded that the group has applied straight from the broker.
	live int64
	// version is the highest one of these events, without dead letters.
	version uint64
}

// keyOf returns the hash of an event's key. An event without a key has no order, so it gets its own.
func (c *comparison) keyOf(row *outboxstore.Entry) uint64 {
	if row.Key == "" {
		return maphash.Comparable(c.seed, row.Identity)
	}
	return maphash.String(c.seed, row.Key)
}

// findLatest reads all events of the suspects' keys, and notes the latest one that the group has. It calls
// absent for each event that the group does not have, or that only waits for a repair to end. If whole is
// false, it leaves out events that are older than both [Options] Since and all suspects.
func (c *comparison) findLatest(ctx context.Context, whole bool, absent func(s *side, row *outboxstore.Entry, version inboxstore.KeyVersion)) error {
	keys := make([]uint64, 0, c.sides.suspects())
	for _, s := range c.sides {
		for _, e := range s.suspects {
			keys = append(keys, e.hash)
		}
	}
	slices.Sort(keys)
	_, upTo, err := c.inbox.Repairing(ctx)
	if err != nil {
		return err
	}
	for _, s := range c.sides {
		s.latest = make(map[uint64]latest)
		s.staleInPlace = make(scan.Numbers)
		err := c.walkKeys(ctx, s, whole, keys, func(rows []outboxstore.Entry) error {
			records, versions, err := c.read(ctx, rows)
			for i := 0; i < len(rows) && err == nil; i++ {
				row := &rows[i]
				key := c.keyOf(row)
				if r := records[row.Identity]; r.State != "" && !awaitsRepair(r, upTo) {
					s.note(key, row, r)
					continue
				}
				if row.HasVersion && row.Version < s.latest[key].version {
					s.staleInPlace.Add(row.Seq)
				}
				absent(s, row, versions[row.Key])
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitsRepair reports whether an event was parked after the repair began, and so stands behind its
// events. It may also be one that has failed, because its handler was already running.
func awaitsRepair(r inboxstore.Receipt, upTo int64) bool {
	return r.Place > upTo && (r.State == inbox.StateHeld || r.State == inbox.StateReady || r.State == inbox.StateDead)
}

// walkKeys calls fn with the events of the sorted keys, up to the newest. It fills each page, because few
// rows may have these keys.
func (c *comparison) walkKeys(ctx context.Context, s *side, whole bool, keys []uint64, fn func([]outboxstore.Entry) error) error {
	since := c.since
	if whole {
		since = time.Time{}
	}
	seqs, err := s.Numbers(ctx, c.Topic, since, math.MaxInt64)
	if err != nil {
		return err
	}
	var page []outboxstore.Entry
	err = s.Walk(ctx, seqs, func(rows []outboxstore.Entry) error {
		c.progress(0)
		for i := range rows {
			if _, found := slices.BinarySearch(keys, c.keyOf(&rows[i])); found {
				page = append(page, rows[i])
			}
		}
		if len(page) < scan.Page {
			return nil
		}
		full := page[:scan.Page]
		page = page[scan.Page:]
		return fn(full)
	})
	if err != nil {
		return err
	}
	return fn(page)
}

func (s *side) note(key uint64, row *outboxstore.Entry, r inboxstore.Receipt) {
	if r.State == inbox.StateStale || r.State == inbox.StateDiscarded || r.State == fate.RecordEnded { // no effect
		return
	}
	l := s.latest[key]
	if l.seq, l.recorded = row.Seq, row.Recorded.UnixMicro(); r.Place == 0 {
		l.live = l.recorded
	}
	if r.State != inbox.StateDead {
		l.version = max(l.version, row.Version)
	}
	s.latest[key] = l
}

// overtaken reports whether an event would be handled after a later one of its key. An event that an
// earlier one has made stale has no effect in any place, so nothing overtakes it.
func (c *comparison) overtaken(s *side, row *outboxstore.Entry, version inboxstore.KeyVersion) bool {
	if outdated(row, version) {
		return !s.staleInPlace.Has(row.Seq)
	}
	return c.hasLater(s, c.keyOf(row), row.Seq, row.Recorded.UnixMicro())
}

// outdated reports whether the group has handled a later version than the row's.
func outdated(row *outboxstore.Entry, v inboxstore.KeyVersion) bool {
	return row.HasVersion && row.Version < v.Handled
}

// inSnapshot reports whether a backfill has given the group a snapshot that contains the row's change.
func inSnapshot(row *outboxstore.Entry, v inboxstore.KeyVersion) bool {
	return row.HasVersion && v.HasSnapshot && row.Version <= v.Snapshot
}

// hasLater compares the events of one outbox by their numbers, and those of different outboxes by time.
// An outbox does not store which of two concurrent events was published first, so a repair of only the
// lower-numbered one needs --out-of-order.
func (c *comparison) hasLater(s *side, key uint64, seq, recorded int64) bool {
	return s.latest[key].seq > seq || slices.ContainsFunc(c.sides, func(t *side) bool { return t != s && t.latest[key].recorded > recorded })
}

// passed reports whether the broker has delivered an event of the key that was recorded after this one was
// published. A broker that keeps order will then not deliver this one.
func (c *comparison) passed(s *side, row *outboxstore.Entry) bool {
	return keepsOrder(broker.Of(c.service.Transport).For(c.Topic)) && s.latest[c.keyOf(row)].live > row.Published.UnixMicro()
}

package relay

import (
	"context"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// maxSkipped is the number of rows that are not due after which other keys get their turn.
const maxSkipped = 10_000

// keylessRows reads the held rows without a key of one topic. Each one has its own due time, and no index
// has these times. So the relay passes each row once, in the order of their numbers, and remembers two things:
//
//   - [blockedKey.taken]: each held row up to this number is in flight, or waits for its due time.
//   - [blockedKey.retry]: the first of these times. The relay then reads the rows up to taken again.
//
// The rows of a backlog have a higher number than taken, so a retry does not read them.
type keylessRows struct {
	store       *store.Store
	topic       string
	ranges      store.Mask
	inFlight    map[int64]*item
	now, latest time.Time // see retryAt
}

// next adds rows that are due to p, and reports whether no further one is due. If recheck is true and it
// finds none, it looks at the earlier rows too: only a search from the beginning unblocks a key.
func (k keylessRows) next(ctx context.Context, b *blockedKey, p *page, recheck bool) (atEnd bool, err error) {
	if !b.retry.IsZero() && !b.retry.After(k.now) {
		if err := k.earlier(ctx, b, p); err != nil || p.full() {
			return false, err
		}
		recheck = false
	}
	if atEnd, err = k.later(ctx, b, p); err == nil && recheck && atEnd && len(p.found) == 0 {
		err = k.earlier(ctx, b, p)
	}
	return atEnd && !p.full(), err
}

// later reads the due rows after b.taken. Like earlier, it first asks when the others are due. It asks
// about one page, which is enough in a backlog, and about twice as many rows each time that p is not full.
// It moves b.taken only past rows that are not in p, because p is dropped after an error.
func (k keylessRows) later(ctx context.Context, b *blockedKey, p *page) (atEnd bool, err error) {
	before, after := len(p.found), b.taken
	for limit, passed := p.rows, 0; passed < maxSkipped; limit *= 2 {
		span, err := k.store.Unpublished.KeylessSpan(ctx, k.topic, after, limit, k.latest, k.ranges)
		if err == nil && span.Due > 0 {
			err = k.addDue(ctx, after, span.Last, p)
		}
		if err != nil {
			return false, err
		}
		if !span.Retry.IsZero() {
			b.retry = earliest(b.retry, span.Retry)
		}
		after, passed = max(after, span.Last), passed+span.Rows
		if len(p.found) == before {
			b.taken = after
		}
		if p.full() || span.Rows < limit {
			return !p.full(), nil
		}
	}
	return false, nil
}

// earlier reads the rows up to b.taken that are due. It first asks when the next one is due. Therefore it
// cannot miss a row that becomes due between the two queries.
func (k keylessRows) earlier(ctx context.Context, b *blockedKey, p *page) error {
	if b.taken == 0 {
		b.retry = time.Time{}
		return nil
	}
	retry, err := k.store.Unpublished.NextRetry(ctx, k.topic, b.taken, k.ranges)
	if err != nil {
		return err
	}
	err = k.addDue(ctx, 0, b.taken, p)
	switch {
	case err != nil, p.full() && !retry.IsZero():
		b.retry = k.now
	case p.full(): // all rows are due, as after an outage, so they are a backlog again
		b.retry, b.taken = time.Time{}, p.found[0].Seq-1
	default:
		b.retry = retry
	}
	return err
}

// addDue fills p with the due rows after one number and up to another.
func (k keylessRows) addDue(ctx context.Context, after, upTo int64, p *page) error {
	return k.store.Unpublished.Keyless(ctx, k.topic, after, upTo, k.latest, k.ranges, func(row *store.Row) bool {
		if k.inFlight[row.Seq] == nil {
			p.add(row)
		}
		return !p.full()
	})
}

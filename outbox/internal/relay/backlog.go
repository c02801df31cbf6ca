package relay

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// The relay reads rows in the order of their numbers, and a broker takes the rows of one key one
// after the other. So a key with a backlog would fill the memory, and all later rows would wait.
// Three rules prevent this:
//
//  1. If the relay runs out of room, and a few keys have most of it, it asks whether another key has a
//     pending row. If so, it blocks the busy keys. Their later rows are held, and return page by page
//     like those behind a rejected row. A busy key that is alone costs no write. While the relay
//     holds the rows of a backlog, it reads those of the other keys ahead.
//  2. If a slow topic with many keys has the room, the relay reads the rows of the other topics ahead.
//     It holds nothing, because each held key would cost a query.
//  3. The rows of a blocked key, and those of the slow topic, never get all the room or all workers.
//
// The rows without a key of one topic count as one key.
const (
	maxShares       = 64                     // more keys with a backlog take turns, because tiny pages would be slow
	busyShare       = 32                     // a busy key has at least one in so many of the rows in flight
	maxKeysPerQuery = 128                    // keys in one statement
	slowPublish     = 200 * time.Microsecond // for each row; a faster transport is about as fast as holding rows
	searchEvery     = 100 * time.Millisecond
)

// backlogs is what the relay knows of the keys and the topic that have taken its room.
type backlogs struct {
	byKey map[laneKey]int // number of rows in flight with [item.backlog]
	rows  int             // their sum
	calls int             // running Publish calls with such rows, or with rows of topic

	// awaited is the number of another key's row. Busy keys stay blocked until the relay has read it.
	awaited int64

	topic     string // the slow topic; empty if there is none
	readAhead bool   // the next read leaves out that topic
	aheadTo   int64  // like [reader.readTo], for the other topics

	passed []store.Key // the keys that the next read ahead leaves out too
	skipAt time.Time   // no such read is before
}

// share returns the part of total that the key k gets.
func (b *backlogs) share(k laneKey, total int) int {
	keys := len(b.byKey)
	if b.byKey[k] == 0 {
		keys++
	}
	return max(total/min(keys, maxShares), 1)
}

// add counts a row in flight as part of a backlog.
func (b *backlogs) add(it *item) {
	if !it.backlog {
		it.backlog = true
		b.byKey[keyOf(it.row)]++
		b.rows++
	}
}

func (b *backlogs) remove(it *item) {
	k := keyOf(it.row)
	b.rows--
	if b.byKey[k]--; b.byKey[k] == 0 {
		delete(b.byKey, k)
	}
}

// skipTopic notes the slow topic, and whether to read the rows of the other topics next.
func (b *backlogs) skipTopic(topic string, read bool) {
	if topic != b.topic {
		b.topic, b.aheadTo = topic, 0
	}
	b.readAhead, b.passed = read, nil
}

// skipKeys lets the next read leave out the keys with the largest backlogs in flight. It does nothing after
// a search that has failed, because that read would take as long.
func (b *backlogs) skipKeys(now time.Time) {
	if b.readAhead || now.Before(b.skipAt) || b.awaited == math.MaxInt64 {
		return
	}
	// After an outage thousands of keys have had held rows. Any of them may be left in the read, which then holds its rows.
	keys := slices.SortedFunc(maps.Keys(b.byKey), func(x, y laneKey) int { return b.byKey[y] - b.byKey[x] })
	for _, k := range keys[:min(len(keys), maxKeysPerQuery)] {
		b.passed = append(b.passed, store.Key{Topic: k.topic, Key: k.key})
	}
	b.readAhead = b.passed != nil
}

// othersPending returns up to limit pending rows that are not in flight, without those of the slow topic and
// of the passed keys. It begins at the lowest number, so it needs no cursor to keep the order of each key.
func (b *backlogs) othersPending(
	ctx context.Context, table *store.UnpublishedRows, mask store.Mask, inFlight map[int64]*item, limit int,
) (rows []*store.Row, readTo int64, err error) {
	except, began := store.Except{Topic: b.topic, Keys: b.passed}, time.Now()
	b.readAhead, b.passed = false, nil
	readTo, bytes := math.MaxInt64, 0
	err = table.PendingExcept(ctx, mask, except, limit+len(inFlight), func(row *store.Row) bool {
		if inFlight[row.Seq] == nil {
			rows, bytes = append(rows, row), bytes+len(row.Payload)
		}
		if len(rows) == limit || bytes >= maxBytes/2 {
			readTo = row.Seq
		}
		return readTo == math.MaxInt64
	})
	if except.Keys == nil {
		return rows, readTo, err
	}
	b.skipAt = time.Now().Add(searchEvery + scanCostFactor*time.Since(began))
	return rows, b.aheadTo, err // it has not read all rows of any topic
}

// hasRead reports whether the relay has read ahead all pending rows of a topic up to a number.
func (b *backlogs) hasRead(topic string, seq int64) bool { return topic != b.topic && seq <= b.aheadTo }

// restricts reports whether the third rule applies to such rows.
func (b *backlogs) restricts(c class) bool { return c.backlog || b.topic != "" && c.topic == b.topic }

// nextClass chooses the lanes of the next Publish call: those of the topic with the fewest running
// calls, and among these the first. It returns false if only the last worker is free, and all lanes
// must leave it to others.
func (b *backlogs) nextClass(ready []*lane, topics topicCalls, workers, size int) (best class, found bool) {
	lastWorker := b.calls > 0 && b.calls >= workers-1
	fewest := 0
	for _, ln := range ready {
		if found && ln.topic == best.topic {
			continue
		}
		c := ln.class(size)
		if lastWorker && b.restricts(c) {
			continue
		}
		if calls := topics[ln.topic].calls; !found || calls < fewest {
			best, fewest, found = c, calls, true
		}
		if fewest == 0 {
			break
		}
	}
	return best, found
}

package outboxstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"math"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// guard keeps MySQL's gap locks away from other keys. At REPEATABLE READ a statement locks an index
// from the entry before those that it searches to the entry after them. An insert does so at every
// level if its id was just deleted. So the caller's transaction inserts these two neighbours before
// the statement, and deletes them after it. They are never committed, and no result depends on them.
//
// One gap lock remains. If a page of the primary key is split just before a neighbour, its DELETE also
// locks the unused numbers below it. Another transaction waits only if it picks one of them.
//
// Reading the numbers first and deleting by number would not work: such a read sees an old snapshot.
type guard struct{ before, after position }

// position contains the columns of the indexes by id and by key.
type position struct{ id, topic, key string }

// longestName is how much of a topic or key a guard uses. MySQL's columns have 255 bytes, and a guard
// appends to the name. The gap locks of a longer name reach its neighbours.
const longestName = 230

// aroundKey returns the guard for the index by key.
func aroundKey(topic, key string) guard {
	before, after := neighbours(key)
	return guard{position{rand.Text(), topic, before}, position{rand.Text(), topic, after}}
}

// aroundID returns the guard for the index by id.
func aroundID(topic, id string) guard {
	// The index is unique, so each guard needs new values. A later guard sorts first. So it is not in
	// the gap before the event, for which another transaction may be waiting.
	unique := fmt.Sprintf("%016x%.8s", math.MaxInt64-time.Now().UnixNano(), rand.Text())
	before, after := neighbours(topic)
	return guard{position{id: id, topic: before + unique}, position{id: id, topic: after + unique}}
}

// neighbours returns values that sort directly before and after a name. UTF-8 has no byte 0xff.
func neighbours(name string) (before, after string) {
	name = name[:min(len(name), longestName)]
	lower := []byte(name)
	if name != "" {
		lower[len(lower)-1]--
	}
	return string(lower) + "\xff", name + "\x00"
}

// guarded runs a statement under the guards, and returns its result.
func (s *Writer) guarded(ctx context.Context, x dialect.Execer, guards []guard, statement func() (int64, error)) (n int64, err error) {
	if !s.needsGuards() || len(guards) == 0 {
		return statement()
	}
	var q dialect.Query
	var seqs dialect.List
	seq, before := negativeSeq(rand.Text()), insertOther
	asHex := func(v string) string { return hex.EncodeToString([]byte(v[:min(len(v), 255)])) } // it is not valid text
	for _, g := range guards {
		for _, p := range []position{g.before, g.after} {
			q.Add(before+`(?, UNHEX(?), UNHEX(?), UNHEX(?), `+otherValues+`)`, seq, asHex(p.id), asHex(p.topic), asHex(p.key)) //nolint:dupword // three columns
			seqs, seq, before = append(seqs, seq), seq-1, `, `
		}
	}
	if _, err = s.execFor(ctx, x, len(guards), 0, q.String(), q.Args...); err != nil {
		return 0, err
	}
	n, err = statement()
	// Also after an error, because the caller may still commit.
	_, deleteErr := s.Exec(ctx, x, s.deleteText(`seambus_outbox_scheduled`, `$1`), seqs)
	return n, cmp.Or(err, deleteErr)
}

func (s *Writer) needsGuards() bool { return s.Name() == dialect.MySQL && !s.denied.guards }

// enclosed runs a statement about the ids of rows so that it locks no other ids.
func (s *Writer) enclosed(ctx context.Context, x dialect.Execer, rows []Row, statement func() (int64, error)) (int64, error) {
	var guards []guard
	for i := range rows {
		if rows[i].Origin == Chosen && s.needsGuards() {
			guards = append(guards, aroundID(rows[i].Topic, rows[i].ID))
		}
	}
	return s.guarded(ctx, x, guards, statement)
}

package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"time"

	"github.com/seambus/seambus/internal/dialect"
)

// guard is a pair of rows that a caller's transaction inserts into seambus_outbox_scheduled before
// a statement, and deletes after it. The rows are never committed, but their locks last until the
// transaction ends. They have two jobs.
//
// They lock a key or an id, even one without events. The number of the rows is a hash of the name,
// so a second transaction waits at its insert. Advisory locks cannot do this: MySQL does not release
// them at the commit, and PostgreSQL has room for only some thousands.
//
// They keep MySQL's gap locks away from other keys. At REPEATABLE READ a statement locks an index
// from the entry before those that it searches to the entry after them. An insert does so at every
// level if its id was just deleted. The rows of a guard are these two neighbours. Reading the numbers
// first and deleting by number would not work, because such a read sees an old snapshot.
type guard struct {
	seq           int64 // of the first row; negative, so that no event has it
	before, after position
}

// position contains the columns of the indexes by id and by key.
type position struct{ id, topic, key string }

// longestName is how much of a topic or key a guard uses. MySQL's columns have 255 bytes, and a guard
// appends to the name. A longer name is still locked, but its gap locks reach its neighbours.
const longestName = 230

// lockKey returns the guard that locks a key, and encloses it in the index by key.
func lockKey(topic, key string) guard {
	before, after := neighbours(key)
	return guard{guardSeq("key", topic, key), position{rand.Text(), topic, before}, position{rand.Text(), topic, after}}
}

// lockID returns the guard that locks an id, and encloses it in the index by id.
func lockID(topic, id string) guard {
	g := encloseID(topic, id)
	g.seq = guardSeq("id", topic, id)
	return g
}

// encloseID is like lockID, but locks nothing. A transaction that has cancelled an event must not
// wait for the lock of its id, because the owner of that lock may be waiting for the event.
func encloseID(topic, id string) guard {
	// The index is unique, so each guard needs new values. A later guard sorts first. So it is not in
	// the gap before the event, for which another transaction may be waiting.
	unique := fmt.Sprintf("%016x%.8s", math.MaxInt64-time.Now().UnixNano(), rand.Text())
	before, after := neighbours(topic)
	return guard{guardSeq(unique, topic, id), position{id: id, topic: before + unique}, position{id: id, topic: after + unique}}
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

func guardSeq(kind, topic, name string) int64 {
	sum := sha256.Sum256([]byte(kind + "\x00" + topic + "\x00" + name))
	return -1 - int64(binary.BigEndian.Uint64(sum[:])>>2)
}

// A guard is due in the year 9999. So no relay publishes one that a caller without a transaction has
// left behind. PostgreSQL has no gap locks, and needs only one row.
const (
	guardInto     = `INSERT INTO seambus_outbox_scheduled (seq, event_id, topic, partition_key, type, payload, due_at) VALUES `
	guardRest     = `'', '', 253370764800000000`
	guardPostgres = guardInto + `($1, $2, '', '', ` + guardRest + `) ON CONFLICT (seq) DO NOTHING`
	guardMySQL    = guardInto + `($1, UNHEX($2), UNHEX($3), UNHEX($4), ` + guardRest + `),
($1 - 1, UNHEX($5), UNHEX($6), UNHEX($7), ` + guardRest + `) ON CONFLICT (seq) DO NOTHING`
)

// guarded runs a statement under a guard, and returns its result.
func (s *Store) guarded(ctx context.Context, x dialect.Execer, g guard, statement func() (int64, error)) (n int64, err error) {
	switch s.Name() {
	case dialect.SQLite: // one writer at a time
		return statement()
	case dialect.Postgres:
		_, err = s.Exec(ctx, x, guardPostgres, g.seq, rand.Text())
	case dialect.MySQL:
		args := []any{g.seq}
		for _, v := range []string{g.before.id, g.before.topic, g.before.key, g.after.id, g.after.topic, g.after.key} {
			args = append(args, hex.EncodeToString([]byte(v[:min(len(v), 255)]))) // as hex, because it is not valid text
		}
		_, err = s.Exec(ctx, x, guardMySQL, args...)
	}
	if err != nil {
		return 0, err
	}
	n, err = statement()
	// Also after an error, because on MySQL the caller may still commit.
	_, deleteErr := s.Exec(ctx, x, s.deleteText(`seambus_outbox_scheduled`, `$1`), dialect.List{g.seq, g.seq - 1})
	return n, cmp.Or(err, deleteErr)
}

// enclosed runs a statement about the id of a row so that it locks no other ids.
func (s *Store) enclosed(ctx context.Context, x dialect.Execer, r *Row, statement func() (int64, error)) (int64, error) {
	if r.OwnID || s.Name() != dialect.MySQL {
		return statement()
	}
	return s.guarded(ctx, x, encloseID(r.Topic, r.ID), statement)
}

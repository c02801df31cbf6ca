package outboxstore

import (
	"database/sql"
	"strconv"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// State is the state of an outbox row.
type State int

// The states, with their numbers in the column state.
const (
	Pending   State = 0 // published next
	Held      State = 1 // waits for its own next attempt, or behind an earlier row of its key
	Failed    State = 2 // refused permanently
	Published State = 3
	Discarded State = 4 // given up by an operator
	Scheduled State = 5 // in a separate table until it is due
)

// String returns the state's name.
func (s State) String() string {
	if s < Pending || s > Scheduled {
		return strconv.Itoa(int(s))
	}
	return [...]string{"pending", "held", "failed", "published", "discarded", "scheduled"}[s]
}

// Row is one row of the outbox.
type Row struct {
	Seq           int64
	ID            string
	Source        string
	Topic         string
	Type          string
	SchemaVersion string
	ContentType   string
	Key           string
	Version       uint64
	HasVersion    bool
	Payload       []byte
	Metadata      string // JSON object, or empty
	Created       time.Time
	Available     time.Time
	Attempts      int
	Generation    int
	Shard         int // -1 if another program wrote the row; the relay then sets it
	Origin        IDOrigin
	Cause         string // of a new row: the id of the handled event, whose handler may have recorded the row before
	Repeated      bool   // of a new row: the handler's transaction has recorded its id before
	State         State
}

// IDOrigin says where the id of a new row comes from, and so which checks the row needs.
type IDOrigin int

// The origins.
const (
	Chosen    IDOrigin = iota // by the user; any other event may have this id
	Derived                   // from the event's cause; only a copy has this id, and rarely
	Generated                 // for this row; the row cannot be a duplicate
)

const columns = `seq, event_id, source, topic, type, schema_version, content_type, partition_key, aggregate_version,
  payload, metadata, {micros created_at}, {until available_at}, attempts, generation, shard, state`

func scanRow(rows *sql.Rows) (*Row, error) {
	r := new(Row)
	var version sql.NullString
	var created, due sql.NullInt64 // NULL for a MySQL date whose day or month is zero
	err := rows.Scan(&r.Seq, &r.ID, &r.Source, &r.Topic, &r.Type, &r.SchemaVersion, &r.ContentType, &r.Key, &version,
		&r.Payload, &r.Metadata, &created, &due, &r.Attempts, &r.Generation, &r.Shard, &r.State)
	r.Created, r.Available = dialect.Time(created.Int64), inIf(due)
	r.Version, r.HasVersion = parseVersion(version)
	return r, err
}

// parseVersion returns false if another program wrote text that is not a version. The event itself
// is still valid.
func parseVersion(text sql.NullString) (version uint64, ok bool) {
	version, err := strconv.ParseUint(text.String, 10, 64)
	return version, text.Valid && err == nil
}

// Ranges is the number of ranges that the 1,024 shards are divided into. Relays lease whole ranges.
const (
	Ranges    = 16
	rangeBits = 6
)

// RangeOf returns the range of a shard.
func RangeOf(shard int) int { return shard >> rangeBits }

// Mask is a set of ranges, one bit each.
type Mask int64

// Has reports whether the set holds the range of shard.
func (m Mask) Has(shard int) bool { return m>>RangeOf(shard)&1 == 1 }

package outbox

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/outbox/internal/relay"
)

// Status describes the number and age of the rows that have not been published.
type Status struct {
	Depth
	// Oldest is the time since the oldest pending or held row was recorded or replayed. It is zero
	// if no row waits.
	Oldest time.Duration
	// Backlog is true if Oldest exceeds a minute only because one key has many rows, which the
	// relay must publish sequentially. It is always false if the retention is zero.
	Backlog bool
}

// Status reads the status from the database. Failed rows do not count toward Oldest.
func (op *Operator) Status(ctx context.Context) (Status, error) { return op.StatusUpTo(ctx, 0) }

// StatusUpTo is like [Operator.Status], but stops each count at the given maximum, so it stays fast
// with millions of waiting rows. Zero means no limit.
func (op *Operator) StatusUpTo(ctx context.Context, most int) (Status, error) {
	d, err := op.store.Unpublished.Depth(ctx, most)
	var t time.Time
	if err == nil {
		t, err = op.store.Unpublished.Oldest(ctx)
	}
	if err != nil {
		return Status{}, fmt.Errorf("outbox: status: %w", err)
	}
	s := Status{Depth: Depth(d)}
	if !t.IsZero() {
		s.Oldest = max(time.Since(t), 0)
	}
	if s.Oldest > time.Minute && s.Held == 0 {
		if s.Backlog, err = op.store.Unpublished.OnlyBacklogs(ctx, time.Minute); err != nil {
			return Status{}, fmt.Errorf("outbox: status: %w", err)
		}
	}
	return s, nil
}

const defaultRows = 100

// Filter selects rows. An empty or zero field matches every row.
type Filter struct {
	State string `json:"state,omitempty"`
	Topic string `json:"topic,omitempty"`
	Type  string `json:"type,omitempty"`
	Key   string `json:"key,omitempty"`
	ID    string `json:"id,omitempty"`
	// Cause selects the events that a handler recorded while it handled the event with this ID.
	// This field is not indexed.
	Cause string    `json:"cause,omitempty"`
	Since time.Time `json:"since,omitzero"` // recorded then or later
	Until time.Time `json:"until,omitzero"` // recorded before then
	// After selects rows with a higher sequence number.
	After int64 `json:"after,omitempty"`
	// UpTo selects rows up to this sequence number. Zero means all.
	UpTo int64 `json:"upto,omitempty"`
	// Limit is the maximum number of rows that [Operator.Rows] returns. Zero means 100.
	Limit int `json:"-"`
	// Payload makes [Operator.Rows] return payloads too.
	Payload bool `json:"-"`
	// Newest makes [Operator.Rows] return the latest rows that match, newest first.
	Newest bool `json:"-"`
}

// chooses reports whether f has a condition.
func (f *Filter) chooses() bool {
	return f.Topic != "" || f.Type != "" || f.Key != "" || f.ID != "" || f.Cause != "" || !f.Since.IsZero() || !f.Until.IsZero() || f.After != 0 || f.UpTo != 0
}

// The states of a [Row].
const (
	StateScheduled = "scheduled" // recorded with RecordAt, and not due yet
	StatePending   = "pending"   // to be published next
	StateHeld      = "held"      // waiting for a retry, or behind a failed row or a backlog with the same key
	StateFailed    = "failed"    // refused permanently
	StatePublished = "published" // done
	StateDiscarded = "discarded" // given up by an operator
)

// Row is one row of the outbox, as operators see it.
type Row struct {
	Sequence      int64
	State         string
	Topic         string
	Type          string
	Key           string
	ID            string
	Source        string
	SchemaVersion string
	ContentType   string
	// Version is the aggregate's version. It is valid if HasVersion is true.
	Version    uint64
	HasVersion bool
	Metadata   map[string]string
	Payload    []byte // nil unless Filter.Payload is set
	Attempts   int
	Class      string // of the last error
	Error      string // text of the last error, cleaned and shortened
	Generation int    // how often it was replayed
	Recorded   time.Time
	// NotBefore, LastAttempt and Published are zero if the row has no such time. For a discarded
	// row, Published is the time when it was discarded.
	NotBefore, LastAttempt, Published time.Time
	// Scheduled is when [Outbox.RecordAt] stored the event, and Due is its due time. Both are zero for
	// other events. Once the event is due, Recorded is the time at which a relay queued it.
	Scheduled, Due time.Time
}

// Rows returns the rows that match f in the order they were recorded. Type, Cause and Until are not
// indexed, so a filter with only these fields scans the rows between After and UpTo until it has
// found Limit matches.
func (op *Operator) Rows(ctx context.Context, f Filter) ([]Row, error) {
	f.Limit = cmp.Or(f.Limit, defaultRows)
	found, err := op.store.Operations.List(ctx, store.Filter(f))
	if err != nil {
		return nil, fmt.Errorf("outbox: rows: %w", err)
	}
	return rowsOf(found), nil
}

func rowsOf(found []store.Detail) []Row {
	rows := make([]Row, len(found))
	for i := range found {
		rows[i] = Row(found[i])
	}
	return rows
}

// Latest returns the sequence number of the latest row. It is zero if the table is empty.
func (op *Operator) Latest(ctx context.Context) (int64, error) {
	top, err := op.store.Unpublished.Top(ctx)
	if err != nil {
		return 0, fmt.Errorf("outbox: latest row: %w", err)
	}
	return top, nil
}

// Records contains what an outbox has stored about a set of events.
type Records struct {
	Rows  []Row  // without payloads
	Audit []Note // newest first; the entry of a replay does not name its events
}

const (
	// idsAtOnce is how many events one statement looks for.
	idsAtOnce = 128
	// causesAtOnce is how many causes one statement compares with each row.
	causesAtOnce = 16
)

// Records returns what the outbox has stored about the events with these IDs. It runs three
// statements per hundred events, which is faster than looking up each event separately.
func (op *Operator) Records(ctx context.Context, ids ...string) (r Records, err error) {
	for some := range slices.Chunk(ids, idsAtOnce) {
		if err := op.records(ctx, &r, some); err != nil {
			return r, fmt.Errorf("outbox: records of events: %w", err)
		}
	}
	return r, nil
}

func (op *Operator) records(ctx context.Context, r *Records, ids []string) error {
	// The scheduled events come first: a relay may move an event to the other rows between the two queries.
	scheduled, err := op.store.Operations.ByID(ctx, store.Scheduled, ids)
	if err != nil && !dialect.TroubleOf(err).HidesTable() {
		return err
	}
	rows, err := op.store.Operations.ByID(ctx, store.Pending, ids)
	if err != nil || len(rows)+len(scheduled) == 0 {
		return err
	}
	r.Rows = append(append(r.Rows, rowsOf(rows)...), rowsOf(scheduled)...)
	notes, err := op.store.Audit.OfEvents(ctx, ids)
	for _, n := range notes {
		r.Audit = append(r.Audit, Note(n))
	}
	return err
}

// RowsCausedBy is like [Operator.Rows], but selects only rows that handlers recorded while handling
// the events with these IDs. Pass at least one ID. Filter.Newest is ignored.
func (op *Operator) RowsCausedBy(ctx context.Context, f Filter, ids ...string) (all []Row, err error) {
	f.Limit = cmp.Or(f.Limit, defaultRows)
	for some := range slices.Chunk(ids, causesAtOnce) {
		found, err := op.store.Operations.ListCausedBy(ctx, store.Filter(f), some)
		if err != nil {
			return nil, fmt.Errorf("outbox: rows by cause: %w", err)
		}
		all = append(all, rowsOf(found)...)
	}
	return all, nil
}

// Messages returns the rows with these sequence numbers as the messages that a relay would publish.
// Rows that do not exist are omitted. The message of a discarded or erased row is nil.
func (op *Operator) Messages(ctx context.Context, sequences ...int64) (map[int64]*message.Message, error) {
	rows, err := op.store.History.BySequence(ctx, sequences)
	if err != nil {
		return nil, fmt.Errorf("outbox: messages: %w", err)
	}
	all := make(map[int64]*message.Message, len(rows))
	for _, row := range rows {
		if row.State == store.Discarded {
			all[row.Seq] = nil
		} else if all[row.Seq], err = relay.MessageOf(row); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Rate returns the number of recently recorded events and the window, ending now, in which they
// were counted. The window is one hour, or the span of the latest 3,000 events if that is shorter.
// Deleted rows can't be counted, so the window never exceeds the retention. If published rows are
// not kept, the window is zero.
func (op *Operator) Rate(ctx context.Context) (events int, within time.Duration, err error) {
	rows, events, oldest, err := op.store.History.Recorded(ctx, dialect.RateRows, min(dialect.RateTime, op.cfg.retention))
	if err != nil {
		return 0, 0, fmt.Errorf("outbox: rate: %w", err)
	}
	return events, min(dialect.RateWithin(rows, oldest), op.cfg.retention), nil
}

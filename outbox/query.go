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

// Status is the number and the age of the unfinished rows.
type Status struct {
	Depth
	// Oldest is the time since the oldest pending or held row was recorded or replayed. It is zero
	// if no row waits.
	Oldest time.Duration
	// Backlog is true if Oldest is more than a minute only because a key has many rows, which the relay
	// publishes one after the other. It is always false if published rows are deleted at once.
	Backlog bool
}

// Status reads the status from the database. Failed rows do not count for Oldest.
func (op *Operator) Status(ctx context.Context) (Status, error) { return op.StatusUpTo(ctx, 0) }

// StatusUpTo is like [Operator.Status], but no count is higher than most. So it is as fast with a
// million waiting rows as with a few. Zero means no limit.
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
	// Cause selects the events that a handler recorded while it handled the event with this id. No
	// index helps to find them.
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
	StateHeld      = "held"      // waits for its next attempt, or behind earlier rows of its key, which have failed or are many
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
}

// Rows returns the rows that match f, in the order in which they were recorded. No index has Type,
// Cause or Until: with only these, all rows between After and UpTo are read until Limit rows are found.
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

// Records are what an outbox knows of some events.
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

// Records returns what the outbox knows of the events with these ids. It needs three statements for
// each hundred events, so it is faster than to ask for each event.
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

// RowsCausedBy is like [Operator.Rows], and selects only the rows that handlers recorded while they
// handled the events with these ids, one at least. It ignores Filter.Newest.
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

// Messages returns the rows with these numbers ([Row] Sequence) as the messages that a relay sends. It
// leaves out rows that the outbox does not have. The message of a discarded or erased row is nil.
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

// Rate returns how many events were recorded in the time within before now. This time is an hour. If
// more than 3,000 events were recorded in the last hour, Rate counts only the latest 3,000, and
// within is the time that they took. Published rows that are deleted do not count, so within is not
// longer than the retention; it is zero if no published rows are kept.
func (op *Operator) Rate(ctx context.Context) (events int, within time.Duration, err error) {
	rows, events, oldest, err := op.store.History.Recorded(ctx, dialect.RateRows, min(dialect.RateTime, op.cfg.retention))
	if err != nil {
		return 0, 0, fmt.Errorf("outbox: rate: %w", err)
	}
	return events, min(dialect.RateWithin(rows, oldest), op.cfg.retention), nil
}

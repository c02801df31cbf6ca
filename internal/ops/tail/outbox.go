package tail

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
)

const (
	// pageRows limits a statement, and the payloads in memory.
	pageRows = 200
	// gapTimeout is how long a transaction may stay open after a later row has become visible.
	gapTimeout = 10 * time.Minute
)

// Outbox reads the rows that are recorded from now on, whether or not a relay has published them. It loads
// only the payloads of the wanted ones.
func Outbox(ctx context.Context, op *outbox.Operator, wanted func(*outbox.Row) bool) (Source, error) {
	latest, err := op.Latest(ctx)
	r := &rows{op: op, wanted: wanted, latest: latest}
	return r.next, err
}

// rows follows an outbox by its sequence numbers. A row gets its number before the commit, so a lower number
// can appear after a higher one. rows therefore looks again at the numbers that it has not seen.
type rows struct {
	op     *outbox.Operator
	wanted func(*outbox.Row) bool
	latest int64
	gaps   []gap
}

// gap is a range of numbers without a visible row. Most are those of a rollback, and stay empty.
type gap struct {
	after, upTo int64
	found, due  time.Time
}

func (r *rows) next(ctx context.Context) (Page, error) {
	now := time.Now()
	// The new rows are read first. If one of them is visible, so is each earlier row of its key.
	fresh, err := r.op.Rows(ctx, outbox.Filter{After: r.latest, Limit: pageRows})
	if err != nil {
		return Page{}, err
	}
	var late []outbox.Row
	var open []gap
	for _, g := range r.gaps {
		switch {
		case now.Before(g.due), len(late) == pageRows:
			open = append(open, g)
		case now.Sub(g.found) < gapTimeout:
			filled, err := r.op.Rows(ctx, outbox.Filter{After: g.after, UpTo: g.upTo, Limit: pageRows - len(late)})
			if err != nil {
				return Page{}, err
			}
			if late = append(late, filled...); len(filled) == 0 {
				g.due = now.Add(now.Sub(g.found) / 8) // so a rollback costs few statements
			}
			open = append(open, g.without(filled)...)
		}
	}
	r.gaps = open
	if len(late) == pageRows { // the new rows wait behind the other late ones
		return r.load(ctx, late)
	}
	if len(fresh) > 0 {
		passed := gap{after: r.latest, upTo: fresh[len(fresh)-1].Sequence, found: now}
		r.gaps, r.latest = append(r.gaps, passed.without(fresh)...), passed.upTo
	}
	return r.load(ctx, append(late, fresh...))
}

// without returns the parts of g that the sorted rows do not fill.
func (g gap) without(rows []outbox.Row) (parts []gap) {
	for i := range rows {
		if before := rows[i].Sequence - 1; before > g.after {
			parts = append(parts, gap{g.after, before, g.found, g.due})
		}
		g.after = rows[i].Sequence
	}
	if g.after < g.upTo {
		parts = append(parts, g)
	}
	return parts
}

// load reads the messages of the wanted rows.
func (r *rows) load(ctx context.Context, rows []outbox.Row) (Page, error) {
	var numbers []int64
	for i := range rows {
		if r.wanted(&rows[i]) {
			numbers = append(numbers, rows[i].Sequence)
		}
	}
	page := Page{More: len(rows) >= pageRows}
	messages, err := r.op.Messages(ctx, numbers...)
	for _, n := range numbers {
		if errors.Is(err, event.ErrContract) { // a row of another program is invalid, and must not hide the others
			messages, _ = r.op.Messages(ctx, n)
		}
		if msg := messages[n]; msg != nil {
			page.Messages = append(page.Messages, msg)
		} else {
			page.Missed = true
		}
	}
	if errors.Is(err, event.ErrContract) {
		return page, nil
	}
	return page, err
}

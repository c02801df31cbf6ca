package schedules

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/outboxstore"
)

const (
	// sameRun is how long after a request each further one means the same run.
	sameRun = time.Minute
	// sameOrder is that time for an order with the same operator and the same reason.
	sameOrder = time.Hour
	// notesRead is how many audit entries of a schedule are read. An hour has at most 60 requests.
	notesRead = 500
)

// ErrOff is the error for a request to run a schedule that is off.
var ErrOff = errors.New("the schedule is off, so no process would record its event: turn it on in the service's configuration")

// Order asks for one more event of a schedule.
type Order struct {
	By, Why string
	// Seen is the id of the latest requested event that the operator has seen, or "" for none. If there is a
	// later request, the order gets that one's event. Nil means that the operator has not looked.
	Seen *string
}

// Run asks the schedule's processes to record an event now, and returns the id that it will have. The
// regular times do not change.
//
// repeated is true if the order gets the event of an earlier request: one that still waits, that is not a
// minute old, that the operator has not seen, or that had the same operator and reason within an hour.
func (s *Schedule) Run(ctx context.Context, o Order) (id string, repeated bool, err error) {
	switch {
	case !dialect.Signed(o.By, o.Why):
		err = fmt.Errorf("by is %q and why is %q: both are required for the audit log", o.By, o.Why)
	case s.Off():
		err = ErrOff
	default:
		id, repeated, err = s.request(ctx, o)
		// The character set of the database may lack a character of the audit entry.
		if plain := o.ascii(); err != nil && dialect.TroubleOf(err) == dialect.NoTrouble && plain != o {
			id, repeated, err = s.request(ctx, plain)
		}
	}
	if err != nil {
		return "", false, fmt.Errorf("run schedule %q: %w", s.Name, err)
	}
	return id, repeated, nil
}

func (o Order) ascii() Order { return Order{errtext.ASCII(o.By), errtext.ASCII(o.Why), o.Seen} }

func (s *Schedule) runs() *outboxstore.Runs { return outboxstore.Lent(s.Box).Runs }

func (s *Schedule) request(ctx context.Context, o Order) (id string, repeated bool, _ error) {
	runs, by := s.runs(), outboxstore.Note{By: o.By, Why: o.Why}
	for {
		latest, err := runs.Latest(ctx, s.Source, s.Name)
		if err != nil {
			return "", false, err
		}
		notes, err := runs.Notes(ctx, &latest, notesRead)
		if err != nil {
			return "", false, err
		}
		if id := o.givenBefore(notes, latest.Now); id != "" {
			return id, true, nil
		}
		unseen := o.Seen != nil && *o.Seen != latest.EventID()
		if latest.Waits() || latest.Recorded() && (unseen || latest.Now.Sub(latest.At) < sameRun) {
			return latest.EventID(), true, runs.Join(ctx, &latest, by)
		}
		if next, won, err := runs.Request(ctx, &latest, by); won || err != nil {
			return next.EventID(), false, err
		}
	}
}

// givenBefore returns the id of the event that this order already got from a recent request, or "".
func (o Order) givenBefore(notes []outboxstore.Note, now time.Time) string {
	for _, n := range notes {
		recent := func(first outboxstore.Note) bool {
			return first.ID == n.ID && first.Rows > 0 && now.Sub(first.Time) < sameOrder
		}
		if (Order{n.By, n.Why, o.Seen}).ascii() == o.ascii() && slices.ContainsFunc(notes, recent) {
			return n.ID
		}
	}
	return ""
}

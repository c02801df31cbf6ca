package outbox

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/eventid"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// withNamer returns a context in which the follow-up events of a handler get derived ids.
//
// It does so only in the inbox's transaction. There a second call of the handler means that the
// effects of the first one are gone. Another transaction may have been committed by an attempt that
// failed later. The next attempt then changes the data again, so its events are not copies.
func (o *Outbox) withNamer(ctx context.Context, tx Execer) context.Context {
	t := consume.TransactionOf(ctx)
	if t == nil || eventid.From(ctx) != nil || !isInboxTx(t, tx) || !o.store.SkipsDuplicates() {
		return ctx
	}
	return eventid.With(ctx, t.Namer(ctx, o.cfg.source))
}

func isInboxTx(t *consume.Transaction, tx Execer) bool {
	switch tx := tx.(type) {
	case *sql.Tx:
		return tx == t.Tx
	case interface{ InboxOwner() any }: // package pgxoutbox
		return t.Owner != nil && tx.InboxOwner() == t.Owner
	}
	return false
}

// originOf says where the id of e comes from, if it is encoded with ctx.
func originOf(ctx context.Context, e event.Event) store.IDOrigin {
	if v, ok := e.(event.Identified); ok && v.EventID() != "" {
		return store.Chosen
	}
	if eventid.From(ctx) != nil {
		return store.Derived
	}
	return store.Generated
}

// refuseSharedIDs returns an error if two of the rows have one id, and are not the same event.
func refuseSharedIDs(rows []store.Row) error {
	first := make(map[string]*store.Row)
	for i := range rows {
		r := &rows[i]
		switch before := first[r.ID]; {
		case r.Origin != store.Chosen:
		case before == nil:
			first[r.ID] = r
		case before.Type != r.Type || before.Key != r.Key:
			return sharedID(r)
		}
	}
	return nil
}

// refuseSkipped returns an error if a row was skipped because of another event with its id. differs
// asks the table.
func refuseSkipped(ctx context.Context, tx Execer, rows []store.Row, differs store.Search) error {
	for i := range rows {
		if other, err := differs(ctx, tx, &rows[i]); err != nil {
			return err
		} else if other {
			return sharedID(&rows[i])
		}
	}
	return nil
}

func sharedID(r *store.Row) error {
	return fmt.Errorf("%w: %q with key %q has the id %q, and so has an event with another type or key: "+
		"give each event its own id, for example with event.DeriveID", event.ErrInvalid, r.Type, r.Key, r.ID)
}

// insert writes pending rows, and returns the number of new ones.
func (o *Outbox) insert(ctx context.Context, tx Execer, rows []store.Row) (int64, error) {
	n, err := o.store.Insert(ctx, tx, rows)
	if err == nil && n < int64(len(rows)) {
		err = refuseSkipped(ctx, tx, rows, o.store.OtherIsRecorded)
	}
	return n, err
}

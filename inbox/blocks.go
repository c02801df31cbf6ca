package inbox

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/consume"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// Block delays a parked event of a saga behind a dead letter; see [store.Delays.Block].
func (internals) Block(ctx context.Context, in *Inbox, lane store.Lane, p *consume.Parked, b *store.Block, until time.Time) error {
	return in.transact(ctx, func(tx *sql.Tx) error { return in.store.Delays.Block(ctx, tx, lane, p, b, until) })
}

// Unblock makes blocked events of a group due; see [store.Delays.Unblock].
func (internals) Unblock(ctx context.Context, in *Inbox, group string, events []store.Queued) (err error) {
	for i := 0; i < len(events) && err == nil; i++ {
		e := &events[i]
		err = in.transact(ctx, func(tx *sql.Tx) error {
			return in.store.Delays.Unblock(ctx, tx, store.Lane{Group: group, Topic: e.Topic, Key: e.Lane}, e.Sequence)
		})
	}
	if len(events) > 0 {
		in.replays.Wake()
	}
	return err
}

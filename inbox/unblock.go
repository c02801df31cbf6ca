package inbox

import (
	"context"
	"database/sql"

	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// unblockKeys releases the keys that dead letters of a subscription block, because the subscription
// now has on_dead: pass. The replay then handles each key's stored events in order, and live events
// queue behind them as usual. The dead letters stay.
func (in *Inbox) unblockKeys(ctx context.Context, sub store.Subscription) error {
	released := 0
	defer func() {
		if released > 0 {
			in.log.Get().InfoContext(ctx, "blocked keys released, because on_dead is pass", "topic", sub.Topic, "group", sub.Group, "keys", released)
		}
	}()
	lanes, err := in.store.Lanes.BlockedByDeadLetters(ctx, sub)
	for len(lanes) > 0 && err == nil {
		set := lanes[:min(len(lanes), store.MaxSet)]
		if err = in.transact(ctx, func(tx *sql.Tx) error { return in.store.Lanes.Unblock(ctx, tx, set) }); err == nil {
			lanes, released = lanes[len(set):], released+len(set)
			in.replays.Wake()
		}
	}
	return err
}

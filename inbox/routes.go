package inbox

import "github.com/seambus/seambus/internal/swap"

// Routes implements [swap.Keeper].
func (r *replay) Routes() *swap.Inbox { return swap.NewInbox(r.in.db, r.in.store.Dialect) }

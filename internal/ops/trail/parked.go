package trail

import (
	"context"

	"github.com/seambus/seambus/inbox"
)

// Parked returns the parked events that match f, and then the stale ones, which the inbox lists only
// on request. f must have no state. Its limit applies to each of the two parts.
func Parked(ctx context.Context, in *inbox.Inbox, f inbox.Filter) ([]inbox.Parked, error) {
	parked, err := in.Parked(ctx, f)
	if err != nil {
		return nil, err
	}
	f.State = inbox.StateStale
	stale, err := in.Parked(ctx, f)
	return append(parked, stale...), err
}

// Behind returns how many events wait behind each of these letters, by its sequence.
func Behind(ctx context.Context, in *inbox.Inbox, letters []inbox.Parked) (map[int64]int, error) {
	var holding []int64
	for i := range letters {
		if letters[i].Holds {
			holding = append(holding, letters[i].Sequence)
		}
	}
	each, _, err := in.Behind(ctx, holding...)
	return each, err
}

package cli

import (
	"context"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/payload"
)

// openPayloads opens the payload store of a configuration until all is closed. Without the setting, the
// result's Bucket is nil.
func (all *services) openPayloads(ctx context.Context, cfg *config.Config) (payload.Store, error) {
	store, err := private.Of((*config.Stack)(nil)).PayloadStore(ctx, cfg)
	if store.Bucket != nil {
		all.closeLater(store.Bucket.Close)
	}
	return store, err
}

// unreachableBucket stands for a store that could not be opened.
type unreachableBucket struct {
	payload.Bucket

	err error
}

func (b unreachableBucket) List(context.Context, string, func(string) error) error { return b.err }

// discardingBucket accepts uploads without storing them, for a trial run.
type discardingBucket struct{ payload.Bucket }

func (discardingBucket) Put(context.Context, string, []byte) error { return nil }

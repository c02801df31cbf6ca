package erase

import (
	"context"

	"github.com/seambus/seambus/internal/store/watchstore"
)

// readCopies finds the copies for bus.Watch. Erasing deletes them, and a process that has not read one
// then learns that it has missed an event.
func (in *inboxTables) readCopies(ctx context.Context, s *search) error {
	store, err := watchstore.Find(ctx, in.DB)
	if store == nil {
		return err
	}
	return store.EachEvent(ctx, func(t watchstore.Topic, position int64, e watchstore.Event) {
		if named := (&Item{Topic: t.Name, Source: e.Source, ID: e.ID, Key: e.Key, Type: e.Type}); s.concerns(named) {
			s.item(named).add(place{
				Place: Place{Service: in.service, Name: "copies for watchers", State: "copied"}, stage: inLog,
				erase: func(ctx context.Context) error { return store.Delete(ctx, t, position, position) },
			})
		}
	})
}

// tellWatchers tells the watchers of a group, if it has some, that they miss an event. Call it before the
// group gives up an event that it has not copied: after a crash in between, they were only told too much.
func (in *inboxTables) tellWatchers(ctx context.Context, group, topic string) error {
	if !watchstore.IsGroup(group) {
		return nil
	}
	store, err := watchstore.Find(ctx, in.DB)
	if store == nil {
		return err
	}
	return store.Skip(ctx, watchstore.Topic{Group: group, Name: topic})
}

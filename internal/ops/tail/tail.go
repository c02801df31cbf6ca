// Package tail reads the new events of a topic for `seambus tail`. It only reads tables that a service
// fills anyway, so it takes nothing from a group and leaves nothing behind.
package tail

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/store/watchstore"
)

// Page is what a [Source] has got since its last call.
type Page struct {
	Messages []*message.Message
	// Missed is true if events may be missing before or among the messages.
	Missed bool
	// More is true if the next call may have messages at once.
	More bool
}

// Source returns the next page. Its position is that of its creation at first.
type Source func(ctx context.Context) (Page, error)

const pollInterval = 200 * time.Millisecond

// Follow passes each page of the sources to show, until show or a source fails, or ctx ends.
func Follow(ctx context.Context, sources []Source, show func(Page) error) error {
	for {
		pause := pollInterval
		for _, next := range sources {
			page, err := next(ctx)
			if err == nil {
				err = show(page)
			}
			if err != nil {
				return err
			}
			if page.More {
				pause = 0
			}
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Watched reads the copies that bus.Watch makes in the inbox's database, like one more process of the service.
func Watched(ctx context.Context, db *sql.DB, service, topic string) (Source, error) {
	store, err := watchstore.Find(ctx, db)
	if err != nil {
		return nil, err
	}
	if store == nil {
		return nil, errors.New("the tables for watchers are missing: run `" + dbschema.MigrateUp + "`")
	}
	name := watchstore.Topic{Group: watchstore.Group(service), Name: topic}
	position, err := store.End(ctx, name)
	return func(ctx context.Context) (Page, error) {
		read, err := store.Read(ctx, name, position)
		if err != nil {
			return Page{}, err
		}
		position = read.Next
		page := Page{Missed: read.Missed, More: read.More}
		for _, c := range read.Copies {
			page.Messages = append(page.Messages, &message.Message{UUID: c.UUID, Metadata: c.Metadata, Payload: c.Payload})
		}
		return page, nil
	}, err
}

package main

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
)

var Indexing = event.NewTopic("indexing", IndexDue{})

// IndexDue is a debounced job. It has no EventID, because it must be able to run again.
type IndexDue struct{ Document string }

func (IndexDue) EventType() string      { return "index.due" }
func (e IndexDue) PartitionKey() string { return e.Document }

// IndexSoon indexes a document a minute after its last change.
func IndexSoon(ctx context.Context, box *outbox.Outbox, tx *sql.Tx, document string) error {
	if _, err := box.CancelKey(ctx, tx, Indexing, document); err != nil {
		return err
	}
	return box.RecordAt(ctx, tx, Indexing, time.Now().Add(time.Minute), IndexDue{document})
}

package main

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

var Exports = event.NewTopic("exports", PageDue{})

// PageDue asks for one page of an export.
type PageDue struct {
	Export      string
	Page, Pages int
}

func (PageDue) EventType() string      { return "export.page_due" }
func (e PageDue) PartitionKey() string { return e.Export }

// Exporter uploads an export page by page. For the last page, Upload returns the address of the file.
type Exporter struct {
	DB     *sql.DB
	Outbox *outbox.Outbox
	Upload func(ctx context.Context, e PageDue) (address string, err error)
}

func (x Exporter) Start(ctx context.Context, tx *sql.Tx, id string, pages int) error {
	res, err := tx.ExecContext(ctx, `INSERT INTO exports VALUES ($1, 'running', 0, '', $2) ON CONFLICT DO NOTHING`, id, time.Now().Unix())
	if err != nil {
		return err
	}
	if n, err := res.RowsAffected(); err != nil || n == 0 {
		return err // nil for a repeated request
	}
	return x.Outbox.Record(ctx, tx, Exports, PageDue{Export: id, Page: 1, Pages: pages})
}

func (x Exporter) Register(b *bus.Bus) {
	bus.Subscribe(b, Exports, "exporter", bus.Call(x.write, x.advance))
}

func (x Exporter) write(ctx context.Context, e PageDue) (string, error) {
	if job, err := x.Read(ctx, e.Export); err != nil || job.State == "cancelled" {
		return "", err
	}
	return x.Upload(ctx, e) // a repeated call overwrites the page
}

// advance stores the progress. Unless the export is complete or cancelled, it asks for the next page.
func (x Exporter) advance(ctx context.Context, e PageDue, address string) error {
	state, result := "running", ""
	if e.Page >= e.Pages {
		state, result = "complete", address
	}
	res, err := inbox.Tx(ctx).ExecContext(ctx, `UPDATE exports SET state = $2, done = $3, result = $4, changed = $5
		WHERE id = $1 AND state = 'running'`, e.Export, state, e.Page, result, time.Now().Unix())
	if err != nil {
		return err
	}
	if n, err := res.RowsAffected(); err != nil || n == 0 || state == "complete" {
		return err
	}
	e.Page++
	return x.Outbox.Record(ctx, inbox.Tx(ctx), Exports, e)
}

// Export is what a user can know about the job. A stalled one waits for a worker, for the end of an
// outage, or for the redrive of a dead letter.
type Export struct {
	State  string // running, stalled, complete or cancelled
	Done   int    // pages
	Result string
}

func (x Exporter) Read(ctx context.Context, id string) (job Export, err error) {
	var changed int64
	err = x.DB.QueryRowContext(ctx, `SELECT state, done, result, changed FROM exports WHERE id = $1`, id).
		Scan(&job.State, &job.Done, &job.Result, &changed)
	if job.State == "running" && time.Since(time.Unix(changed, 0)) > 10*time.Minute {
		job.State = "stalled"
	}
	return job, err
}

func (x Exporter) Cancel(ctx context.Context, tx *sql.Tx, id string) error {
	_, err := tx.ExecContext(ctx, `UPDATE exports SET state = 'cancelled' WHERE id = $1 AND state = 'running'`, id)
	return err
}

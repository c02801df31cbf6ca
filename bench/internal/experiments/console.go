package experiments

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

func consolePages() frame.Experiment {
	return frame.Experiment{
		Name:     "console",
		Question: "How long does an operator wait for a page of the console?",
		How: "SQL inserts a million each of published events, handled events, dead letters of 40 causes, and entries of both audits. " +
			"Each key has ten events, spread over the whole tables. Then pages of the console are read, each for another event, key or " +
			"cause. The time includes the rendering. A page whose search has no index ends it after 30 ms, and says what it has not read.",
		Metric: frame.P99,
		Cases: func(size frame.Size) (cases []frame.Case) {
			all := []string{frame.Postgres, frame.MariaDB, stand.SQLite}
			for _, service := range frame.Of(size, all, all, bothServers, all) {
				cases = append(cases, consoleCase(service, frame.Of(size, 2000, 50_000, 1_000_000), frame.Of(size, 2, 20, 100)))
			}
			return cases
		},
	}
}

// page is an address of the console for the nth event of rows, and a text that the answer must have.
type page struct {
	name string
	of   func(n, rows int) (address, text string)
}

var pages = []page{
	{"overview", func(int, int) (address, text string) { return "/", "billing" }},
	{"dead letters", func(int, int) (address, text string) { return "/dead", "permanent" }},
	{"cause", func(n, _ int) (address, text string) { return fmt.Sprintf("/cause?id=%d", n%causes), "permanent" }},
	{"event", func(n, _ int) (address, text string) { return fmt.Sprintf("/event?id=%d", n), ">shipping</a>" }},
	{"key", func(n, rows int) (address, text string) {
		return fmt.Sprintf("/key?key=%d", n%(rows/10)), fmt.Sprintf(">%d</a>", n)
	}},
	{"search", func(n, _ int) (address, text string) {
		return fmt.Sprintf("/search?q=%d", n), fmt.Sprintf("event?id=%d", n)
	}},
	{"audit", func(int, int) (address, text string) { return "/audit", "the depot answers" }},
}

// causes is the number of causes that the dead letters have.
const causes = 40

func consoleCase(service string, rows, requests int) frame.Case {
	var handler http.Handler
	c := frame.Case{
		Needs: needs(service), Name: service,
		Prepare: func(ctx context.Context) (undo func(), err error) {
			d, err := stand.NewDatabase(ctx, service)
			if err != nil {
				return nil, err
			}
			handler, err = consoleOn(ctx, d, rows)
			return d.Close, err
		},
	}
	for _, p := range pages {
		c.Sides = append(c.Sides, frame.Side{Name: p.name, Run: func(ctx context.Context) (frame.Sample, error) {
			took := make([]time.Duration, requests)
			for i := range took {
				address, text := p.of(1+(i*7919)%rows, rows)
				answer := httptest.NewRecorder()
				began := time.Now()
				handler.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodGet, address, nil))
				took[i] = time.Since(began)
				if answer.Code != http.StatusOK || !strings.Contains(answer.Body.String(), text) {
					return nil, fmt.Errorf("%s: status %d, or the page lacks %q", address, answer.Code, text)
				}
			}
			return frame.Percentiles(took), nil
		}})
	}
	return c
}

// consoleOn fills the tables and returns a console.
func consoleOn(ctx context.Context, d *stand.Database, rows int) (http.Handler, error) {
	_, db, err := stand.Outbox(d, memory.New())
	if err != nil {
		return nil, err
	}
	in, err := stand.Inbox(db)
	if err != nil {
		return nil, err
	}
	var filling errgroup.Group
	if d.Service == stand.SQLite {
		filling.SetLimit(1) // it has one writer
	}
	for _, table := range storedRows(d.Service, rows) {
		filling.Go(func() error {
			return errors.Join(d.Series(ctx, db, table.insert, rows), d.Analyze(ctx, db, table.name))
		})
	}
	if err := filling.Wait(); err != nil {
		return nil, err
	}
	op, err := outbox.NewOperator(db)
	if err != nil {
		return nil, err
	}
	return console.Handler(ctx, []console.Service{{Inbox: in, Outboxes: []*outbox.Operator{op}}})
}

// storedTable is a table with the statement that inserts its row i.
type storedTable struct{ name, insert string }

// storedRows returns the tables of the console. The times of the rows are 600 ms apart, so a
// million rows cover a week.
func storedRows(service string, rows int) []storedTable {
	text, payload, at := "text", "decode(repeat('00', 200), 'hex')", "now() - (%d - i) * interval '600 milliseconds'"
	gap := "CAST(600000 AS bigint)"
	switch service {
	case frame.MariaDB:
		text, payload, at = "CHAR", "REPEAT('x', 200)", "UTC_TIMESTAMP(6) - INTERVAL ((%d - i) * 600000) MICROSECOND"
		gap = "600000"
	case stand.SQLite:
		payload, at = "zeroblob(200)", fmt.Sprintf("%d - (%%d - i) * 600000", time.Now().UnixMicro())
	}
	at = fmt.Sprintf(at, rows)
	id, key := fmt.Sprintf("CAST(i AS %s)", text), fmt.Sprintf("CAST(i %% %d AS %s)", rows/10, text)
	parkedAt := fmt.Sprintf("%d + i * %s", time.Now().Add(-time.Duration(rows)*600*time.Millisecond).UnixMicro(), gap)
	return []storedTable{
		{"seambus_outbox", `INSERT INTO seambus_outbox (event_id, source, topic, type, partition_key, payload, created_at, published_at, state)
SELECT ` + strings.Join([]string{id, "'shop', 'orders', 'order.placed'", key, payload, at, at, "3"}, ", ")},
		{"seambus_inbox", `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'shipping', 'shop', ` + strings.Join([]string{id, "'orders'", key, at}, ", ")},
		{"seambus_parked", `INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload,
state, holds, attempts, class, reason, cause, parked_at)
SELECT 'billing', 'orders', ` + strings.Join([]string{
			key, "'shop'", id, "'order.placed', 'h'", id, "'{}'", payload, "'dead', 0, 1, 'permanent', 'r'", fmt.Sprintf("CAST(i %% %d AS %s)", causes, text), parkedAt,
		}, ", ")},
		{"seambus_audit", `INSERT INTO seambus_audit (at, who, why, action, grp, topic, partition_key, source, event_id, detail)
SELECT ` + at + `, 'ada', 'the depot answers', 'redrive', 'shipping', 'orders', ` + key + `, 'shop', ` + id + `, 'timeout'`},
		{"seambus_outbox_audit", `INSERT INTO seambus_outbox_audit (at, who, why, action, chosen, event_id, rows_changed)
SELECT ` + at + `, 'ada', 'the broker answers', 'retry', '{}', ` + id + `, 1`},
	}
}

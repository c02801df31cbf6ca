// Package report reads the result of a run from both databases. It finds lost and reordered events
// with SQL, not with counters.
package report

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/chaos"
)

// Report is the result of a run, as --json prints it.
type Report struct {
	Orders          int64              `json:"orders"`
	Recorded        int64              `json:"recorded"`
	Published       int64              `json:"published"`
	Delivered       int64              `json:"delivered"`
	Interrupted     int64              `json:"interrupted"`
	Applied         int64              `json:"applied"`
	Duplicates      int64              `json:"duplicates"`
	Stale           int64              `json:"stale"`
	ContractBreaks  int64              `json:"contract_breaks"`
	DeadLetters     int64              `json:"dead_letters"`
	Lost            int64              `json:"lost"`
	OrderViolations int64              `json:"order_violations"`
	Chaos           map[chaos.Kind]int `json:"chaos"`
	StateSHA256     string             `json:"state_sha256"`
	EventsPerSecond float64            `json:"events_per_second"`
	CommitToApplied Latency            `json:"commit_to_applied_ms"`
	// AllRefused is true if the monolith or the service has refused each line of this run.
	AllRefused bool `json:"-"`

	waiting, wrong int64
}

// Latency is a distribution in milliseconds.
type Latency struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

// The kinds of database.
const (
	SQLite   = "sqlite"
	Postgres = "postgres"
	MySQL    = "mysql"
)

// expressions replaces placeholders in the queries by the SQL of each kind of database.
var expressions = map[string][]string{
	SQLite: {"{order}", "CAST(partition_key AS INTEGER)", "{version}", "CAST(aggregate_version AS INTEGER)",
		"{status}", "json_extract(CAST(payload AS TEXT), '$.status')", "{binary}", ""},
	Postgres: {"{order}", "CAST(partition_key AS bigint)", "{version}", "CAST(aggregate_version AS bigint)",
		"{status}", `CASE WHEN convert_from(payload, 'UTF8') NOT LIKE '%\\u0000%' THEN CAST(convert_from(payload, 'UTF8') AS json) ->> 'status' END`,
		"{binary}", ""},
	MySQL: {"{order}", "CAST(partition_key AS SIGNED)", "{version}", "CAST(aggregate_version AS SIGNED)",
		"{status}", "JSON_VALUE(CONVERT(payload USING utf8mb4), '$.status')", "{binary}", "COLLATE utf8mb4_bin"},
}

// Places says where both databases are, as seen from one connection.
type Places struct {
	Kind string
	// Monolith and Service are file paths or schema names.
	Monolith, Service string
	// Sent is the monolith's table of sent events, with the columns of an outbox. If it is empty,
	// the monolith has an outbox.
	Sent string
	// Keys are those of the topic orders, or nil.
	Keys event.Keys
}

// connect calls fn with one connection that can read both databases, and with a replacer that
// adapts queries to it.
func (p Places) connect(ctx context.Context, db *sql.DB, fn func(conn *sql.Conn, adapt *strings.Replacer) error) (err error) {
	conn, err := db.Conn(ctx)
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	monolith, service := p.Monolith, p.Service
	if p.Kind == SQLite {
		if _, err := conn.ExecContext(ctx, `ATTACH DATABASE ? AS service`, service); err != nil {
			return fmt.Errorf("report: attach %s: %w", service, err)
		}
		defer func() {
			_, detachErr := conn.ExecContext(ctx, `DETACH DATABASE service`)
			err = errors.Join(err, detachErr)
		}()
		monolith, service = "main", "service"
	}
	sent := cmp.Or(p.Sent, "seambus_outbox")
	return fn(conn, strings.NewReplacer(append(slices.Clone(expressions[p.Kind]),
		"main.seambus_outbox", monolith+"."+sent, "main.", monolith+".", "service.", service+".")...))
}

// InTransit returns the number of published events, in both directions, that have not reached the
// other side's database.
func InTransit(ctx context.Context, db *sql.DB, p Places) (n int64, err error) {
	err = p.connect(ctx, db, func(conn *sql.Conn, adapt *strings.Replacer) error {
		query := `SELECT (` + lost + `)`
		if p.Sent == "" {
			query += ` + (` + notReceived + `)`
		}
		if err := conn.QueryRowContext(ctx, adapt.Replace(query)).Scan(&n); err != nil {
			return fmt.Errorf("report: in transit: %w", err)
		}
		return nil
	})
	return n, err
}

// Retrying counts the keys whose events wait in an inbox and continue without an operator.
func Retrying(ctx context.Context, db *sql.DB, p Places) (n int64, err error) {
	err = p.connect(ctx, db, func(conn *sql.Conn, adapt *strings.Replacer) error {
		return conn.QueryRowContext(ctx, adapt.Replace(`SELECT (SELECT count(*) FROM main.seambus_held WHERE state = 'replay')
  + (SELECT count(*) FROM service.seambus_held WHERE state = 'replay')`)).Scan(&n)
	})
	return n, err
}

// Query fills in the figures that come from the databases.
func (r *Report) Query(ctx context.Context, db *sql.DB, p Places) error {
	return p.connect(ctx, db, func(conn *sql.Conn, adapt *strings.Replacer) error { return r.query(ctx, conn, adapt, p) })
}

func (r *Report) query(ctx context.Context, conn *sql.Conn, adapt *strings.Replacer, p Places) (err error) {
	for _, q := range []struct {
		into *int64
		sql  string
	}{
		{&r.Orders, `SELECT count(*) FROM service.fulfillment_orders`},
		{&r.Recorded, `SELECT count(*) FROM main.seambus_outbox WHERE topic = 'orders'`},
		{&r.Published, `SELECT count(*) FROM main.seambus_outbox WHERE topic = 'orders' AND state = 3`},
		{&r.waiting, `SELECT count(*) FROM main.seambus_outbox WHERE topic = 'orders' AND state <> 3`},
		{&r.Applied, `SELECT count(*) FROM ` + applied + ` AND i.stale = 0`},
		{&r.ContractBreaks, `SELECT (SELECT count(*) FROM main.seambus_parked WHERE class = 'contract')
  + (SELECT count(*) FROM service.seambus_parked WHERE class = 'contract')`},
		{&r.DeadLetters, `SELECT (SELECT count(*) FROM main.seambus_parked WHERE state <> 'stale')
  + (SELECT count(*) FROM service.seambus_parked WHERE state <> 'stale')`},
		{&r.Lost, lost},
		{&r.OrderViolations, violations},
	} {
		if err := conn.QueryRowContext(ctx, adapt.Replace(q.sql)).Scan(q.into); err != nil {
			return fmt.Errorf("report: %w in %s", err, q.sql)
		}
	}
	if r.wrong, err = countWrong(ctx, conn, adapt, p); err != nil {
		return fmt.Errorf("report: compare the orders: %w", err)
	}
	r.StateSHA256, err = state(ctx, conn, adapt)
	return err
}

const (
	// applied joins the events that the service has handled with the rows that the monolith has
	// recorded.
	applied = `service.seambus_inbox i JOIN main.seambus_outbox o ON o.event_id = i.event_id AND o.source = i.source
WHERE i.grp = 'fulfillment' AND o.topic = 'orders'`

	// lost counts events that were published but are neither handled nor dead letters.
	lost = `SELECT count(*) FROM main.seambus_outbox o WHERE o.topic = 'orders' AND o.state = 3
  AND NOT EXISTS (SELECT 1 FROM service.seambus_inbox i
    WHERE i.grp = 'fulfillment' AND i.source = o.source AND i.event_id = o.event_id)
  AND NOT EXISTS (SELECT 1 FROM service.seambus_parked p
    WHERE p.grp = 'fulfillment' AND p.source = o.source AND p.event_id = o.event_id)`

	// notReceived counts events that the service has published but the monolith has not received.
	notReceived = `SELECT count(*) FROM service.seambus_outbox o WHERE o.topic = 'fulfillment' AND o.state = 3
  AND NOT EXISTS (SELECT 1 FROM main.seambus_inbox i
    WHERE i.grp = 'monolith' AND i.source = o.source AND i.event_id = o.event_id)
  AND NOT EXISTS (SELECT 1 FROM main.seambus_parked p
    WHERE p.grp = 'monolith' AND p.source = o.source AND p.event_id = o.event_id)`

	// violations counts events that were handled after a later event of the same order. One case is
	// not a violation: a dead letter that a crashed relay sends again, and that the inbox then
	// drops as stale.
	violations = `SELECT count(*) FROM (
  SELECT o.seq AS seq, lag(o.seq) OVER (PARTITION BY o.partition_key ORDER BY i.seq) AS earlier FROM ` + applied + `
  AND NOT (i.stale = 1 AND EXISTS (SELECT 1 FROM service.seambus_parked p
    WHERE p.grp = i.grp AND p.source = i.source AND p.event_id = i.event_id AND p.state <> 'stale'))
) AS handled WHERE earlier > seq`

	// wrongState counts orders whose row differs from the newest valid event of the monolith.
	wrongState = `WITH sent AS (
  SELECT {order} AS order_id, {version} AS version, {status} AS status
  FROM main.seambus_outbox WHERE topic = 'orders' AND state = 3),
newest AS (
  SELECT order_id, status, version, row_number() OVER (PARTITION BY order_id ORDER BY version DESC) AS n
  FROM sent WHERE status IN ('preparing', 'ready', 'picked_up', 'delivered'))
SELECT count(*) FROM newest w LEFT JOIN service.fulfillment_orders f ON f.order_id = w.order_id
WHERE w.n = 1 AND (f.order_id IS NULL OR f.status <> w.status {binary} OR f.version <> w.version)`
)

// state hashes the service's orders.
func state(ctx context.Context, conn *sql.Conn, adapt *strings.Replacer) (sum string, err error) {
	rows, err := conn.QueryContext(ctx, adapt.Replace(`SELECT order_id, status, version FROM service.fulfillment_orders ORDER BY order_id`))
	if err != nil {
		return "", fmt.Errorf("report: state: %w", err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	h := sha256.New()
	for rows.Next() {
		var order, version int64
		var status string
		if err := rows.Scan(&order, &status, &version); err != nil {
			return "", fmt.Errorf("report: state: %w", err)
		}
		fmt.Fprintf(h, "%d,%s,%d\n", order, status, version)
	}
	return hex.EncodeToString(h.Sum(nil)), rows.Err()
}

// Broken returns the promises that were not kept.
func (r *Report) Broken() []string {
	var broken []string
	for what, n := range map[string]int64{
		"events lost": r.Lost, "events out of order": r.OrderViolations, "events not published": r.waiting,
		"orders with a wrong state": r.wrong,
	} {
		if n != 0 {
			broken = append(broken, fmt.Sprintf("%d %s", n, what))
		}
	}
	for kind, n := range r.Chaos {
		if n == 0 && r.Delivered > 0 && r.Delivered >= r.Published { // a restarted run may have had too few events for every kind
			broken = append(broken, fmt.Sprintf("chaos.%s never happened", kind))
		}
	}
	slices.Sort(broken)
	return broken
}

// Unchecked returns why the run shows nothing about the promises. Otherwise it returns "".
func (r *Report) Unchecked() string {
	switch {
	case r.AllRefused:
		return "every line of the input was refused; correct the lines that standard error names"
	case r.Applied == 0:
		return "no event was handled; change at least one order before the program ends"
	}
	return ""
}

// faults has the names of the faults for people. The JSON has the kinds themselves.
var faults = map[chaos.Kind]string{
	chaos.ProducerRetry:  "sent twice",
	chaos.Redelivery:     "delivered twice",
	chaos.ConsumerCrash:  "crash while handling",
	chaos.RelayCrash:     "crash while publishing",
	chaos.LateEvent:      "late",
	chaos.FailedAttempt:  "handler failed",
	chaos.ContractBreach: "unreadable",
}

// String returns the report as text. It is the first output that a new user sees, so it avoids the
// terms of the manual.
func (r *Report) String() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("orders %d · events recorded %d · published %d · handled %d", r.Orders, r.Recorded, r.Published, r.Applied)
	line("lost %d · out of order %d", r.Lost, r.OrderViolations)
	line("deliveries %d · repeated %d · outdated %d · unreadable %d · kept for an operator %d",
		r.Delivered, r.Duplicates, r.Stale, r.ContractBreaks, r.DeadLetters)
	if len(r.Chaos) > 0 {
		b.WriteString("faults")
		for i, k := range chaos.Kinds() {
			sep := " ·"
			if i == 0 {
				sep = ":"
			}
			fmt.Fprintf(&b, "%s %s %d", sep, faults[k], r.Chaos[k])
		}
		b.WriteByte('\n')
	}
	line("%.0f events/s · from commit to handled: median %.1f ms, 99%% within %.1f ms", r.EventsPerSecond, r.CommitToApplied.P50, r.CommitToApplied.P99)
	line("checksum of the orders %s", r.StateSHA256)
	switch broken, unchecked := r.Broken(), r.Unchecked(); {
	case len(broken) > 0:
		line("BROKEN: %s", strings.Join(broken, "; "))
	case unchecked != "":
		line("NOT CHECKED: %s", unchecked)
	default:
		line("every promise was kept")
	}
	return b.String()
}

// Latencies returns percentiles of the samples.
func Latencies(samples []time.Duration) Latency {
	if len(samples) == 0 {
		return Latency{}
	}
	slices.Sort(samples)
	at := func(p float64) float64 {
		return float64(samples[int(p*float64(len(samples)-1))].Microseconds()) / 1000
	}
	return Latency{P50: at(0.50), P99: at(0.99)}
}

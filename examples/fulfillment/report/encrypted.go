package report

import (
	"context"
	"database/sql"
	"errors"
	"strings"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/contract"
)

// countWrong counts orders whose row differs from the newest valid event of the monolith. SQL cannot
// read encrypted payloads, so with keys the events are compared here.
func countWrong(ctx context.Context, conn *sql.Conn, adapt *strings.Replacer, p Places) (wrong int64, err error) {
	if p.Keys == nil || p.Sent != "" {
		err = conn.QueryRowContext(ctx, adapt.Replace(wrongState)).Scan(&wrong)
		return wrong, err
	}
	rows, err := conn.QueryContext(ctx, adapt.Replace(`SELECT o.event_id, o.type, o.schema_version, o.payload, coalesce(f.status, ''), coalesce(f.version, 0)
FROM main.seambus_outbox o LEFT JOIN service.fulfillment_orders f ON f.order_id = {order}
WHERE o.topic = 'orders' AND o.state = 3 ORDER BY {version} DESC, o.seq`))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	orders, seen := contract.Orders.WithEncryption(p.Keys), make(map[string]bool)
	for rows.Next() {
		var env event.Envelope
		var row contract.OrderStatusChanged
		if err := rows.Scan(&env.ID, &env.Type, &env.SchemaVersion, &env.Data, &row.Status, &row.Version); err != nil {
			return 0, err
		}
		decoded, err := orders.Decode(&env)
		if errors.Is(err, event.ErrUnavailable) {
			return 0, err
		}
		if e, valid := decoded.(contract.OrderStatusChanged); valid && !seen[e.PartitionKey()] {
			if seen[e.PartitionKey()] = true; e.Status != row.Status || e.Version != row.Version {
				wrong++
			}
		}
	}
	return wrong, rows.Err()
}

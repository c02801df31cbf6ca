package stand

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/seambus/seambus/bench/internal/frame"
)

// Series runs a statement that ends in a SELECT with i, for all i from 1 to n. It uses batches of
// 100,000.
func (d *Database) Series(ctx context.Context, db *sql.DB, statement string, n int) error {
	const step = 100_000
	for from := 1; from <= n; from += step {
		to := min(n, from+step-1)
		var text string
		switch d.Service {
		case frame.Postgres:
			text = fmt.Sprintf("%s FROM generate_series(%d, %d) AS i", statement, from, to)
		case frame.MariaDB:
			text = fmt.Sprintf("%s FROM (SELECT seq AS i FROM seq_%d_to_%d) AS numbers", statement, from, to)
		default:
			text = fmt.Sprintf("WITH RECURSIVE numbers(i) AS (SELECT %d UNION ALL SELECT i + 1 FROM numbers WHERE i < %d) %s FROM numbers", from, to, statement)
		}
		if _, err := db.ExecContext(ctx, text); err != nil {
			return err
		}
	}
	return nil
}

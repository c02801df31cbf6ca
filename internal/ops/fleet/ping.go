package fleet

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// PingTimeout is how long a report about several services waits for a server's first answer.
const PingTimeout = 4 * time.Second

// Ping checks that a database answers within [PingTimeout]. Otherwise, its error wraps
// [dialect.ErrNoAnswer].
func Ping(ctx context.Context, db *sql.DB) error {
	limited, cancel := context.WithTimeout(ctx, PingTimeout)
	defer cancel()
	err := db.PingContext(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("%w within %v: %w", dialect.ErrNoAnswer, PingTimeout, err)
	}
	return err
}

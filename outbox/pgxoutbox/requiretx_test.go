package pgxoutbox_test

import (
	"errors"
	"testing"

	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

func TestPoolsAndIdleConnectionsAreRefused(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	box, err := outbox.New(b.db, broker, outbox.WithRequireTx())
	check(t, err)
	try := func(want error, all ...pgxoutbox.Execer) {
		for _, tx := range all {
			if err := box.Record(t.Context(), pgxoutbox.Tx(tx), orders, placed{}); !errors.Is(err, want) {
				t.Errorf("%T: %v, want %v", tx, err, want)
			}
		}
	}
	conn, err := b.pool.Acquire(t.Context())
	check(t, err)
	defer conn.Release()
	try(outbox.ErrNoTx, b.pool, conn, conn.Conn())
	tx, err := conn.Begin(t.Context())
	check(t, err)
	try(nil, tx, conn, conn.Conn())
	check(t, tx.Rollback(t.Context()))
}

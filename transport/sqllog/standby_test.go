package sqllog_test

import (
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/standbytest"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestOthersTakeOverFromAMemberOnStandby(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { standbytest.OthersTakeOver(t, standbyBroker(t, d)) })
}

func TestNothingMovesIfAllMembersAreOnStandby(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { standbytest.NothingMoves(t, standbyBroker(t, d)) })
}

func standbyBroker(t *testing.T, d dialecttest.Database) standbytest.Broker {
	t.Helper()
	db := d.Migrated(t, dialect.SetLog)
	counts := func(want int, query string) func() bool {
		return func() bool {
			var n int
			return db.QueryRowContext(t.Context(), query).Scan(&n) == nil && n == want
		}
	}
	return standbytest.Broker{
		Topic: "orders",
		Open: func() transport.Transport {
			tr, err := sqllog.New(t.Context(), db, sqllog.WithLease(longLease), sqllog.WithPartitions(4), sqllog.WithLogger(logger()))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { tr.Close() })
			return tr
		},
		Marked:  counts(1, `SELECT count(*) FROM seambus_log_members WHERE member LIKE '%/stops'`),
		Divided: counts(2, `SELECT count(*) FROM (SELECT owner FROM seambus_log_positions WHERE owner <> '' GROUP BY owner HAVING count(*) = 2) AS shares`),
	}
}

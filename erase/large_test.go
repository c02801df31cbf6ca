package erase_test

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// An open transaction locks a row of another key in each table. An erasure that locked what it reads would wait.
func TestLargeTablesAreSearchedWithoutLocks(t *testing.T) {
	t.Parallel()
	const ten = `(SELECT 0 AS n UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9)`
	numbers, digits := ten, testlevel.Size(2, 2, 6) // 100 rows, or a million
	for range digits - 1 {
		numbers = `(SELECT 10 * a.n + b.n AS n FROM ` + numbers + ` a, ` + ten + ` b)`
	}
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		s, from := newScene(t, d), ` FROM `+numbers+` numbers ORDER BY n`
		s.did(s.shop.Exec(`INSERT INTO seambus_outbox (event_id, source, topic, type, partition_key, payload, state, published_at)
SELECT concat('e', n), 'shop', 'customers', 'moved', concat('k', n), '{}', 3, now()` + from))
		s.did(s.shop.Exec(`INSERT INTO seambus_log_partitions (topic, part) VALUES ('customers', 0)`))
		s.did(s.shop.Exec(`INSERT INTO seambus_log SELECT 'customers', 0, n, concat('e', n), concat('k', n),
concat('{"ce_source":"shop","ce_id":"e', n, '","ce_partitionkey":"k', n, '"}'), '{}', now()` + from))
		s.did(s.billing.Exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'billing', 'shop', concat('e', n), 'customers', concat('k', n), now()` + from))
		for rows, db := range map[string]*sql.DB{
			`seambus_outbox WHERE seq = 1`: s.shop, `seambus_inbox WHERE seq = 1`: s.billing,
			`seambus_log WHERE topic = 'customers' AND part = 0 AND position = 0`: s.shop,
		} {
			tx, err := db.Begin()
			s.must(err)
			defer tx.Rollback()
			s.must(tx.QueryRow(`SELECT 1 FROM ` + rows + ` FOR UPDATE`).Scan(new(int)))
		}
		s.erase(erase.Order{Keys: []string{"k77"}, Unhandled: true}, "e77", "")
	})
}

package cli

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestTraceReadsSharedTablesOnce(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		shared, own := d, d.Another(t).Apart(t)
		record := func(d dialecttest.Database) {
			payload := map[bool]string{true: "''", false: "x''"}[d.Name == dialect.Postgres]
			_, err := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox).
				Exec(`INSERT INTO seambus_outbox (event_id, topic, type, payload) VALUES ('e1', 'orders', 't', ` + payload + `)`)
			if err != nil {
				t.Fatal(err)
			}
		}
		last := configOf(t, own, "c")
		args := []string{"trace", "e1", "--config", configOf(t, shared, "a"), "--config", configOf(t, shared, "b"), "--config", last}
		record(shared)
		_, _, errOut := call(t, args...)
		wantText(t, errOut, "seambus migrate up --config "+last)
		record(own)
		_, out, errOut := call(t, args...)
		wantText(t, out, "/a and /b outbox", "/c outbox")
		if strings.Count(out, " recorded ") != 2 {
			t.Errorf("want the event once for each database:\n%s%s", out, errOut)
		}
	})
}

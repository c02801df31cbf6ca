package dbpool_test

import (
	"database/sql"
	"runtime"
	"testing"
	"weak"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestSharedValueLivesAsLongAsItsPool(t *testing.T) {
	t.Parallel()
	type value struct{ text string }
	valueOf := func(db *sql.DB) *value { return dbpool.Shared[value](dbpool.Of(db).Connections()) }
	db := new(sql.DB)
	valueOf(db).text = "set"
	runtime.GC()
	if own, other := valueOf(db).text, valueOf(new(sql.DB)).text; own != "set" || other != "" {
		t.Fatalf("the pool has %q and another pool %q, want the value only in the first", own, other)
	}
	shared := weak.Make(valueOf(db))
	await.That(t, "the value is forgotten with its pool", func() bool {
		runtime.GC()
		return shared.Value() == nil
	})
}

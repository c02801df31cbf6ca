package verify_test

import (
	"context"
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

func inMemory(*testing.T, *sql.DB) transport.Transport { return memory.New() }

// bubble runs a test on SQLite with virtual time.
func bubble(t *testing.T, fn func(*verifytest.Scene)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := verifytest.NewScene(t, dialecttest.SQLite(t), inMemory)
		s.Virtual = true
		fn(s)
	})
}

var handleViewed = bus.On(func(context.Context, verifytest.Viewed) error { return nil })

func onSQL(t *testing.T, db *sql.DB) transport.Transport {
	tr, err := sqllog.New(t.Context(), db, sqllog.WithMigrate(), sqllog.WithPartitions(2), sqllog.WithLease(time.Hour),
		sqllog.WithCommitInterval(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

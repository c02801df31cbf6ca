package sqllog_test

import (
	"database/sql"
	"fmt"
	"log/slog"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestManyTopicsAndGroupsAreCreatedAtOnce(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db, changes := d.Open(t), 0
		needs := transport.Needs{
			Logger: slog.New(slog.DiscardHandler), Database: func(string) (*sql.DB, error) { return db, nil },
			Changed: func(string) { changes++ },
		}
		for n := range 40 {
			needs.Subscriptions = append(needs.Subscriptions, transport.Subscription{Topic: fmt.Sprint("topic", n/2), Group: fmt.Sprint("group", n%2)})
		}
		s := sqllog.Driver().(*sqllog.Settings)
		s.Migrate = true
		if err := s.CreateMissing(t.Context(), needs); err != nil {
			t.Fatal(err)
		}
		if groups, err := sqllog.Groups(t.Context(), db); err != nil || len(groups) != 40 || changes < 60 {
			t.Errorf("got %d groups, %d changes and %v, want 40 groups of 20 topics", len(groups), changes, err)
		}
	})
}

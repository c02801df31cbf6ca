package inboxstore_test

import (
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestRetirementThatTwoProcessesRecordIsOneGap(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		ctx, db := t.Context(), d.Migrated(t, dialect.SetInbox)
		of, err := dialect.For(db)
		if err != nil {
			t.Fatal(err)
		}
		s, err := store.Open(ctx, db, of, sql.LevelDefault)
		if err != nil {
			t.Fatal(err)
		}
		subs, mail := s.Subscriptions, store.Subscription{Group: "mail", Topic: "orders"}
		reached := time.Now().Add(-48 * time.Hour)
		err = errors.Join(subs.SetRetention(ctx, mail, store.Retention{}),
			subs.Retire(ctx, mail, consume.Reading{Confirmed: reached.UnixMicro()}), subs.Retire(ctx, mail, consume.Reading{}))
		if retired, readErr := subs.Retired(ctx); errors.Join(err, readErr) != nil || !retired[mail] {
			t.Fatalf("retired: %v, %v, %v", retired, err, readErr)
		}
		err = errors.Join(subs.Revive(ctx, mail), subs.Revive(ctx, mail))
		if retired, readErr := subs.Retired(ctx); errors.Join(err, readErr) != nil || len(retired) > 0 {
			t.Fatalf("revived: %v, %v, %v", retired, err, readErr)
		}
		in, err := store.OpenSettings(ctx, db)
		if err != nil {
			t.Fatal(err)
		}
		gaps := in.Of("orders", "mail").Facts.Gaps
		if len(gaps) != 1 || gaps[0].From.Before(reached.Add(-time.Hour)) || gaps[0].From.After(reached.Add(time.Hour)) || gaps[0].To.IsZero() {
			t.Errorf("got the gaps %v, want one from %v that has ended", gaps, reached)
		}
	})
}

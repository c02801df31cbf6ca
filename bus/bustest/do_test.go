package bustest_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus/bustest"
)

func TestDoRepeatsARequestHoweverItCommitsAndWhateverItReturns(t *testing.T) {
	t.Parallel()
	type request func(ctx context.Context, k *bustest.Kit, change func(*sql.Tx) error) error
	for name, send := range map[string]request{
		"InTx": func(ctx context.Context, k *bustest.Kit, change func(*sql.Tx) error) error {
			return k.Outbox().InTx(ctx, change)
		},
		"an own transaction": func(ctx context.Context, k *bustest.Kit, change func(*sql.Tx) error) error {
			tx, err := k.DB().BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			if err := change(tx); err != nil {
				return errors.Join(err, tx.Rollback())
			}
			return tx.Commit()
		},
		"another error": func(ctx context.Context, k *bustest.Kit, change func(*sql.Tx) error) error {
			if k.Outbox().InTx(ctx, change) != nil {
				return errors.New("the status is 500")
			}
			return nil
		},
		"no error": func(ctx context.Context, k *bustest.Kit, change func(*sql.Tx) error) error {
			_ = k.Outbox().InTx(ctx, change)
			return nil
		},
	} {
		for point, commits := range map[bustest.Point]string{"": "1", bustest.Recorded: "1", bustest.Committed: "2"} {
			t.Run(name+" "+string(point), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					k := bustest.New(t)
					if _, err := k.DB().Exec(`CREATE TABLE requests (n INTEGER)`); err != nil {
						t.Fatal(err)
					}
					if point != "" {
						k.CrashAt(point)
					}
					k.Do(func(ctx context.Context) error {
						return send(ctx, k, func(tx *sql.Tx) error {
							_, err := tx.ExecContext(ctx, `INSERT INTO requests VALUES (1)`)
							return errors.Join(err, k.Outbox().Record(ctx, tx, orders, placed{OrderID: 7, ID: "7"}))
						})
					})
					if got := query(t, k.DB(), `SELECT count(*) FROM requests`); got != commits {
						t.Errorf("the request has committed %s times, want %s", got, commits)
					}
					k.Recorded().Want(1)
				})
			})
		}
	}
}

func TestRequestThatRecordsNothingDoesNotUseUpTheCrashAfterACommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		k.CrashAt(bustest.Committed)
		k.Do(k.DB().PingContext)
		k.Do(func(ctx context.Context) error { return k.Outbox().InTx(ctx, func(*sql.Tx) error { return nil }) })
		k.Do(func(ctx context.Context) error {
			return k.Outbox().InTx(ctx, func(tx *sql.Tx) error { return k.Outbox().Record(ctx, tx, orders, shipped{7}) })
		})
		k.Recorded().Want(2) // the request has no id
	})
}

package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// reader collects the events and positions that a history returns.
type reader struct {
	got       []sent
	positions []string
}

func (r *reader) add(msg *message.Message, position string) error {
	delete(msg.Metadata, metadata.HistoryBegins) // as the inbox does
	r.got = append(r.got, sent{"notes", msg.UUID, transport.Key(msg), string(msg.Payload), msg.Metadata})
	r.positions = append(r.positions, position)
	return nil
}

func TestHistoryHasEveryEventThatGroupsGet(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		f, publish := newFake(), make(chan struct{})
		refusing(f, "refused")
		f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
			if slices.ContainsFunc(msgs, func(m *message.Message) bool { return strings.HasPrefix(m.UUID, "b-") }) {
				<-publish
			}
			return nil
		}
		box := newBox(t, db, f)
		start(t, t.Context(), box)
		record(t, box, append(keyed("a", 3), note{Key: "r", ID: "refused"})...)
		await.That(t, "a is published", func() bool { return count(t, db, "state = 3") == 3 && count(t, db, "state = 2") == 1 })
		record(t, box, keyed("b", 2)...) // the relay publishes these rows at the moment
		op := newOperator(t, db)
		r := new(reader)
		check(t, op.History("notes", time.Now().Add(-time.Hour))(t.Context(), "", r.add))
		close(publish)
		f.await(t, 5)
		if diff := cmp.Diff(f.all(), r.got, cmp.AllowUnexported(sent{})); diff != "" {
			t.Errorf("published and read differ: %s", diff)
		}

		record(t, box, keyed("c", 1)...) // after the first call, so it is not history
		again := new(reader)
		check(t, op.History("notes", time.Now().Add(time.Hour))(t.Context(), r.positions[1], again.add)) // the position contains the time of the first call
		if diff := cmp.Diff(r.positions[2:], again.positions); diff != "" {
			t.Errorf("after the second event: %s", diff)
		}
		later := new(reader)
		check(t, op.History("notes", time.Now().Add(time.Hour))(t.Context(), "", later.add))
		if len(later.got) != 0 {
			t.Errorf("events of the future: %v", later.got)
		}
	})
}

func TestHistorySaysWhyItCannotBeRead(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	record(t, newBox(t, db, newFake()), keyed("a", 1)...)
	for want, h := range map[string]struct {
		retention time.Duration
		after     string
	}{"retention is 0": {0, ""}, "position": {time.Hour, "row 7"}} {
		op, err := outbox.NewOperator(db, outbox.WithRetention(h.retention))
		check(t, err)
		if err := op.History("notes", time.Time{})(t.Context(), h.after, new(reader).add); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error is %v, want %s", err, want)
		}
	}
}

func TestHistoryDoesNotContinueInAnotherOutbox(t *testing.T) {
	t.Parallel()
	r := new(reader)
	for i, want := range []string{"", "another outbox"} {
		db, after := openDB(t), ""
		record(t, newBox(t, db, newFake()), keyed("a", 3)...)
		if i > 0 {
			after = r.positions[0]
		}
		err := newOperator(t, db).History("notes", time.Time{})(t.Context(), after, r.add)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) || len(r.got) != 3 {
			t.Errorf("error is %v after %d events, want %q", err, len(r.got), want)
		}
	}
}

// errPause is returned by a reader that stops for a while.
var errPause = errors.New("pause")

func TestHistoryReportsEventsThatWereDeletedBeforeTheyWereRead(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		box := newBox(t, db, f)
		stop := start(t, t.Context(), box)
		record(t, box, keyed("a", 5)...)
		await.That(t, "a is published", func() bool { return count(t, db, "state = 3") == 5 })
		check(t, stop())
		record(t, box, keyed("b", 2)...)

		r := new(reader)
		read := func(op *outbox.Operator, most int) error {
			after := ""
			if len(r.positions) > 0 {
				after = r.positions[len(r.positions)-1]
			}
			return op.History("notes", time.Time{})(t.Context(), after, func(msg *message.Message, position string) error {
				if len(r.got) == most {
					return errPause
				}
				return r.add(msg, position)
			})
		}
		op := newOperator(t, db)
		if err := read(op, 2); !errors.Is(err, errPause) {
			t.Fatal(err)
		}
		if since, left, err := private.Of((*outbox.Outbox)(nil)).HistoryProgress(r.positions[1]); err != nil || !since.IsZero() || left != 5 {
			t.Errorf("progress: since %v, %d left, %v", since, left, err)
		}
		released := r.positions[1][:strings.Index(r.positions[1], ", outbox")] // as earlier releases wrote it
		swept, err := newOperator(t, db, outbox.WithRetention(0)).Sweep(t.Context(), order(outbox.Filter{}))
		if err != nil || swept != 5 {
			t.Fatal(swept, err)
		}
		for range 2 { // the error remains until the caller continues after the gap
			err = read(op, 10)
			if gap, ok := errors.AsType[*outbox.HistoryGapError](err); !ok || gap.Deleted != 3 || len(r.got) != 2 {
				t.Fatalf("error is %v after %d events, want 3 deleted events", err, len(r.got))
			}
		}
		gap, _ := errors.AsType[*outbox.HistoryGapError](err)
		for _, position := range []string{gap.Position, released} {
			rest := new(reader)
			check(t, op.History("notes", time.Time{})(t.Context(), position, rest.add))
			if len(rest.got) != 2 || rest.got[0].id != "b-1" {
				t.Errorf("after the gap: %v", rest.got)
			}
		}
	})
}

func TestSlowHistoryNoticesDeletedEvents(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ rows, pause, want int }{
		"at the next page": {1200, 2, 500},
		"at the end":       {600, 0, 501}, // SQLite keeps the newest row
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := openDB(t)
				record(t, newBox(t, db, newFake()), keyed("a", test.rows)...)
				_, err := db.Exec(`UPDATE seambus_outbox SET state = 3, published_at = created_at`)
				check(t, err)
				await.Virtual(time.Second)
				sweeper, r := newOperator(t, db, outbox.WithRetention(0)), new(reader)
				err = newOperator(t, db).History("notes", time.Time{})(t.Context(), "", func(msg *message.Message, position string) error {
					if len(r.got) == 0 {
						_, err := sweeper.Sweep(t.Context(), order(outbox.Filter{}))
						check(t, err)
						await.Virtual(time.Duration(test.pause) * time.Minute)
					}
					return r.add(msg, position)
				})
				if gap, ok := errors.AsType[*outbox.HistoryGapError](err); !ok || gap.Deleted != int64(test.rows-501) || len(r.got) != test.want {
					t.Errorf("error is %v after %d events", err, len(r.got))
				}
			})
		})
	}
}

// The outbox deletes its oldest events all the time. A history that begins with them is complete.
func TestHistoryMayBeginWithEventsThatAreDeletedSoon(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	record(t, newBox(t, db, newFake()), keyed("a", 3)...)
	op, r := newOperator(t, db, outbox.WithRetention(time.Second)), new(reader)
	check(t, op.History("notes", time.Time{})(t.Context(), "", r.add))
	_, err := db.Exec(`DELETE FROM seambus_outbox WHERE seq = 2`)
	check(t, err)
	check(t, op.History("notes", time.Time{})(t.Context(), r.positions[0], r.add))
}

func TestHistoryHasADueEventAndAConcurrentOneInThePublishedOrder(t *testing.T) {
	t.Parallel()
	eachServer(t, func(t *testing.T, db *sql.DB) {
		ctx, f, r := t.Context(), newFake(), new(reader)
		box := newBox(t, db, f)
		start(t, ctx, box)
		check(t, box.InTx(ctx, func(open *sql.Tx) error {
			check(t, box.Record(ctx, open, notes, note{Key: "a", ID: "recorded"}))
			check(t, box.InTx(ctx, func(tx *sql.Tx) error {
				return box.RecordAt(ctx, tx, notes, time.Now(), note{Key: "a", ID: "due"})
			}))
			f.await(t, 1)
			return nil
		}))
		f.await(t, 2)
		check(t, newOperator(t, db).History("notes", time.Time{})(ctx, "", r.add))
		if diff := cmp.Diff(f.all(), r.got, cmp.AllowUnexported(sent{})); diff != "" {
			t.Errorf("the history differs from what was published: %s", diff)
		}
	})
}

package outbox_test

import (
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

type dated struct {
	ID, Text string
	At, Due  time.Time
}

func (dated) EventType() string      { return "dated" }
func (e dated) PartitionKey() string { return e.ID }
func (e dated) EventID() string      { return e.ID }

func TestARepeatedEventMayDifferInTimestampsThatFollowTheClock(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db, topic := d.Migrated(t, dialect.SetOutbox), event.NewTopic("dates", dated{})
		box := newBox(t, db, newFake())
		for table, write := range map[string]func(*sql.Tx, event.Event) error{
			"seambus_outbox":           func(tx *sql.Tx, e event.Event) error { return box.Record(t.Context(), tx, topic, e) },
			"seambus_outbox_scheduled": func(tx *sql.Tx, e event.Event) error { return box.RecordAt(t.Context(), tx, topic, inAnHour(), e) },
		} {
			try := func(e dated) error { return box.InTx(t.Context(), func(tx *sql.Tx) error { return write(tx, e) }) }
			now := time.Now()
			due := now.Add(13 * day)
			check(t, try(dated{table, "", now.Add(-day), due}))
			d.Exec(t, db, `UPDATE `+table+` SET created_at = created_at - {sqlite 86400000000}{server INTERVAL '24' HOUR}`)
			for e, want := range map[dated]error{
				{table, "", now, due.Add(day)}:                     nil,
				{table, "", now.In(time.FixedZone("", 3600)), due}: nil,
				{table, "", now, due.Add(time.Hour)}:               outbox.ErrIDUsed,
				{table, "", now.Add(5 * time.Minute), due}:         outbox.ErrIDUsed,
				{table, "other", now, due}:                         outbox.ErrIDUsed,
			} {
				if err := try(e); !errors.Is(err, want) {
					t.Errorf("%v: got %v, want %v", e, err, want)
				}
			}
		}
	})
}

package inbox_test

import (
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

var twoTopics = []string{"orders", "bills"}

// from returns an event as a message of the given topic.
func from(t *testing.T, topic string, e event.Envelope) *message.Message {
	t.Helper()
	msg := e.Message()
	msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: topic, Group: group, Partition: -1, Deliveries: 1}))
	return msg
}

func TestOneIDOnTwoTopicsIsTwoEvents(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, e := range []event.Envelope{keyed("e1", ""), keyed("e2", "k"), versioned("e3", "k", 1)} {
			for _, topic := range append(twoTopics, twoTopics...) {
				if err := b.handle(from(t, topic, e), b.effect(t)); err != nil {
					t.Fatal(err)
				}
			}
		}
		if n := b.effects(t); n != 6 {
			t.Errorf("%d effects, want 6", n)
		}
		wantStats(t, b.in, inbox.Stats{Handled: 6, Duplicates: 6})
	})
}

// Two topics have an event with the same id. Both are parked, and an operator decides about each of
// them separately.
func TestOneIDOnTwoTopicsIsParkedTwice(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for range 2 { // the second time replaces them
			for _, topic := range twoTopics {
				l := letter("e1", []byte(topic))
				l.Topic = topic
				if err := b.in.Hold().Put(t.Context(), l); err != nil {
					t.Fatal(err)
				}
				if err := b.handle(from(t, topic, keyed("e2", "k")), b.effect(t)); err != nil {
					t.Fatal(err)
				}
			}
		}
		want := func(f inbox.Filter, want string) {
			t.Helper()
			var got []string
			for _, p := range parked(t, b.in, f) {
				got = append(got, p.Topic+" "+p.ID+" "+p.Source+" "+p.State)
			}
			if strings.Join(got, ", ") != want {
				t.Errorf("parked: %q, want %q", got, want)
			}
		}
		want(inbox.Filter{}, "orders e1 shop dead, orders e2 shop held, bills e1 shop dead, bills e2 shop held")
		o := fixed
		o.Filter.Topic = "bills"
		if out, err := b.in.Discard(t.Context(), o); err != nil || out.Done != 1 {
			t.Fatalf("%+v, %v", out, err)
		}
		want(inbox.Filter{ID: "e1"}, "orders e1 shop dead, bills e1 shop discarded")
		for _, topic := range twoTopics { // both are delivered again; only the discarded one counts as handled
			l := letter("e1", []byte(topic))
			l.Topic = topic
			put(t, b.in, l)
		}
		want(inbox.Filter{ID: "e1"}, "orders e1 shop dead, bills e1 shop discarded")
	})
}

// The longest source leaves no room in the column for the digest of the topic.
func TestLongSourcesOnTwoTopicsAreParkedTwice(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, end := range []string{"a", "b"} {
			for _, topic := range append(twoTopics, twoTopics...) {
				l := letter("e1", nil)
				l.Topic, l.Source = topic, strings.Repeat("s", 1023)+end
				put(t, b.in, l)
			}
		}
		if all := parked(t, b.in, inbox.Filter{}); len(all) != 4 {
			t.Errorf("%d letters are parked, want 4", len(all))
		}
	})
}

// releasedSteps is the number of migration steps in the first format.
const releasedSteps = 3

// These statements write rows of the first format on each database.
var released = map[dialect.Name]struct{ claim, attempt, park string }{
	dialect.SQLite: {
		`INSERT INTO seambus_inbox (handled_at, grp, source, event_id, topic, partition_key)
SELECT 1800000000000000, 'fulfillment', 'shop', 'e1', 'orders', 'k' WHERE NOT EXISTS (
  SELECT 1 FROM seambus_held WHERE grp = 'fulfillment' AND topic = 'orders' AND partition_key = 'k') ON CONFLICT DO NOTHING`,
		`INSERT INTO seambus_attempts (grp, source, event_id, attempts, began_at, updated_at)
VALUES ('fulfillment', 'shop', 'e2', 1, 1, 1) ON CONFLICT DO UPDATE SET attempts = attempts + 1`,
		`ON CONFLICT (grp, source, event_id) DO UPDATE SET revision = seambus_parked.revision + 1`,
	},
	dialect.Postgres: {
		`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'fulfillment', 'shop', 'e1', 'orders', 'k', clock_timestamp() WHERE NOT EXISTS (
  SELECT 1 FROM seambus_held WHERE grp = 'fulfillment' AND topic = 'orders' AND partition_key = 'k') ON CONFLICT DO NOTHING`,
		`INSERT INTO seambus_attempts (grp, source, event_id, attempts, began_at, updated_at)
VALUES ('fulfillment', 'shop', 'e2', 1, clock_timestamp(), clock_timestamp()) ON CONFLICT (grp, source, event_id) DO UPDATE
  SET attempts = seambus_attempts.attempts + 1`,
		`ON CONFLICT (grp, source, event_id) DO UPDATE SET revision = seambus_parked.revision + 1`,
	},
	dialect.MySQL: {
		`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'fulfillment', 'shop', 'e1', 'orders', 'k', UTC_TIMESTAMP(6) FROM DUAL WHERE NOT EXISTS (
  SELECT 1 FROM seambus_held WHERE grp = 'fulfillment' AND topic = 'orders' AND partition_key = 'k') ON DUPLICATE KEY UPDATE grp = VALUES(grp)`,
		`INSERT INTO seambus_attempts (grp, source, event_id, attempts, began_at, updated_at)
VALUES ('fulfillment', 'shop', 'e2', 1, UTC_TIMESTAMP(6), UTC_TIMESTAMP(6)) ON DUPLICATE KEY UPDATE attempts = attempts + 1`,
		`ON DUPLICATE KEY UPDATE revision = revision + 1`,
	},
}

const releasedPark = `INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid,
  metadata, payload, state, holds, attempts, class, reason, history, first_attempt, parked_at, after_handled)
VALUES ('fulfillment', 'orders', 'k', 'shop', 'e3', '', '', '', '{}', {bytes}, 'dead', 0, 1, '', '', '[]', 0, 1, NULL) `

func TestHandledEventsLettersAndAttemptsOfTheFirstFormatStay(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		of, err := dialect.For(db)
		if err != nil {
			t.Fatal(err)
		}
		steps, err := dbschema.Of(of).Migrations(dialect.SetInbox, dialect.DefaultPrefix)
		if err != nil {
			t.Fatal(err)
		}
		if err := dbschema.Of(of).Apply(t.Context(), db, steps[:releasedSteps], dialect.SetInbox, dialect.DefaultPrefix); err != nil {
			t.Fatal(err)
		}
		mustExec(t, db, `CREATE TABLE effects (id VARCHAR(255) NOT NULL)`)
		bytes := "''"
		if d.Name == dialect.SQLite {
			bytes = "x''"
		}
		old := released[d.Name]
		run := func() {
			for _, statement := range []string{old.claim, old.attempt, strings.Replace(releasedPark, "{bytes}", bytes, 1) + old.park} {
				mustExec(t, db, statement)
			}
		}
		run()
		run()
		in, err := inbox.New(db, inbox.WithMigrate())
		if err != nil {
			t.Fatal(err)
		}
		b := &bundle{db: db, in: in}
		for _, topic := range twoTopics {
			if err := b.handle(from(t, topic, keyed("e1", "k")), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		wantStats(t, in, inbox.Stats{Handled: 1, Duplicates: 1})
		if all := parked(t, in, inbox.Filter{}); len(all) != 1 || all[0].Revision != 1 {
			t.Errorf("parked %+v, want one that was put twice", all)
		}
		if n, err := in.Attempts().Begin(t.Context(), middleware.Key{Group: group, Source: "shop", ID: "e2"}); err != nil || n != 3 {
			t.Errorf("attempt %d, %v, want 3", n, err)
		}
	})
}

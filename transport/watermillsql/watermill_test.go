package watermillsql_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	wmsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

func TestPlainWatermillIsOnTheOtherSide(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		cfg := wmsql.SubscriberConfig{
			InitializeSchema: true, PollInterval: 50 * time.Millisecond,
			SchemaAdapter: wmsql.DefaultPostgreSQLSchema{}, OffsetsAdapter: wmsql.DefaultPostgreSQLOffsetsAdapter{},
		}
		theirs := d
		if d.Name == dialect.MySQL {
			cfg.SchemaAdapter, cfg.OffsetsAdapter = wmsql.DefaultMySQLSchema{}, wmsql.DefaultMySQLOffsetsAdapter{}
			theirs.DSN = strings.Replace(d.DSN, "interpolateParams=true", "interpolateParams=false", 1)
		}
		db := theirs.Open(t)
		old, err := wmsql.NewSubscriber(db, cfg, nil)
		wmtest.Must(t, err)
		defer old.Close()
		wmtest.Must(t, old.SubscribeInitialize("shop.Orders"))

		s := settings()
		s.Create, s.Topics, s.Groups = false, map[string]string{wmtest.Topic: "shop.Orders"}, map[string]string{wmtest.Group: ""}
		tr := wmtest.Open(t, s, on(d.Open(t)))
		wantLag := func(want int64) {
			t.Helper()
			state, err := tr.(transport.Inspector).Inspect(t.Context(), wmtest.Topic, wmtest.Group)
			if err != nil || state.Lag != want || state.Members >= 0 || want > 0 && state.Oldest >= 0 {
				t.Errorf("got %+v, %v; want a lag of %d and the rest unknown", state, err, want)
			}
		}
		long, binary := strings.Repeat("a", 100), wmtest.Event("b1")
		binary.Payload = []byte("not JSON")
		failed := transport.Failed(tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1"), wmtest.Event(long), binary, wmtest.Event("b2")), 4)
		if len(failed) != 2 || !errors.Is(failed[2], transport.ErrRefused) || !errors.Is(failed[3], transport.ErrSkipped) {
			t.Fatalf("failures on a JSON column: %v", failed)
		}
		wantLag(2)

		messages, err := old.Subscribe(t.Context(), "shop.Orders")
		wmtest.Must(t, err)
		got := wmtest.Next(t, messages, "a1")
		if !got.Equals(wmtest.Event("a1")) {
			t.Errorf("Watermill got %v", got)
		}
		got.Ack()
		wmtest.Next(t, messages, "")
		wmtest.Must(t, old.Close())
		wantLag(1)

		pub, err := wmsql.NewPublisher(db, wmsql.PublisherConfig{SchemaAdapter: cfg.SchemaAdapter}, nil)
		wmtest.Must(t, err)
		wmtest.Must(t, pub.Publish("shop.Orders", message.NewMessage("old", []byte("7"))))
		sub, messages := wmtest.Join(t, tr)
		got = wmtest.Next(t, messages, "") // the group continues where it was
		if env, err := event.FromMessage(got); err != nil || env.ID != long {
			t.Errorf("got %v, %v", env, err)
		}
		got.Ack()
		wmtest.Next(t, messages, "old").Ack()
		wmtest.Must(t, sub.Drain(t.Context()))
		wantLag(0)
	})
}

func TestUnfinishedMessageIsReadAgainAfterItsDeadlineAndAnOutage(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		behind, proxy := dialecttest.Behind(t, d)
		s := settings()
		s.AckDeadline = time.Second
		tr := wmtest.Open(t, s, on(behind.Open(t)))
		wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1"), wmtest.Event("b1")))
		_, messages := wmtest.Join(t, tr)
		running := wmtest.Next(t, messages, "a1")
		proxy.Cut()
		if err := tr.Publisher().Publish(wmtest.Topic, wmtest.Event("c1"), wmtest.Event("d1")); !errors.Is(err, transport.ErrUnavailable) {
			t.Errorf("publish without a database gave %v", err)
		}
		await.That(t, "the handler loses its lease", func() bool { return errors.Is(context.Cause(running.Context()), transport.ErrLeaseLost) })
		proxy.Restore()
		running.Ack()
		wmtest.Next(t, messages, "a1")
	})
}

func TestOwnSchemaIsUsedAndItsLagIsUnknown(t *testing.T) {
	t.Parallel()
	type own struct{ wmsql.DefaultPostgreSQLSchema }
	db, s := dialecttest.Postgres(t).Open(t), settings()
	s.Schema = own{wmsql.DefaultPostgreSQLSchema{GenerateMessagesTableName: func(string) string { return "events" }}}
	tr := wmtest.Open(t, s, on(db))
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1")))
	var id string
	wmtest.Must(t, db.QueryRow(`SELECT uuid FROM events`).Scan(&id))
	_, messages := wmtest.Join(t, tr)
	wmtest.Next(t, messages, id)
	if _, counts := tr.(transport.Lagger); counts {
		t.Error("the transport counts in unknown tables")
	}
}

func TestMissingTablesAndBadNamesAreNamed(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s, needs := settings(), on(d.Open(t))
		if needs.Publishes = []string{wmtest.Topic}; d.Name == dialect.SQLite {
			wmtest.Says(t, s.Examine(t.Context(), needs), "use PostgreSQL")
			return
		}
		wmtest.Must(t, s.Examine(t.Context(), needs))
		for _, topic := range []string{"with\"`quotes", strings.Repeat("x", 46)} {
			wmtest.Says(t, wmtest.Open(t, s, needs).Publisher().Publish(topic, wmtest.Event("a1")), "another name")
		}
		s.Create = false
		wmtest.Says(t, s.Examine(t.Context(), needs), wmtest.Topic, "set create")
	})
}

func TestMessageIsNotStoredBehindAGroupsOffsetOnMySQL(t *testing.T) {
	t.Parallel()
	db := dialecttest.MySQL(t).Open(t)
	tr := wmtest.Open(t, settings(), on(db))
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1")))
	_, err := db.Exec(`INSERT INTO watermill_offsets_orders VALUES (?, 3, 3)`, wmtest.Group) // as if offset 3 had overtaken offset 2
	wmtest.Must(t, err)
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a2"), wmtest.Event("a3"), wmtest.Event("a4")))
	_, messages := wmtest.Join(t, tr)
	wmtest.Next(t, messages, "a2")
}

package watermillsql_test

import (
	"bytes"
	"errors"
	"testing"

	wmsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

func TestEventsArriveUnchangedBehindPgBouncer(t *testing.T) {
	t.Parallel()
	for name, schema := range map[string]wmsql.SchemaAdapter{"bytea": nil, "json": wmsql.DefaultPostgreSQLSchema{}} {
		t.Run(name, func(t *testing.T) {
			_, pooled := dialecttest.PgBouncer(t)
			s := settings()
			s.Schema = schema
			tr := wmtest.Open(t, s, on(pooled.Open(t)))
			sent := wmtest.Event("a1")
			sent.Payload = []byte(`"back\\slash\n"`)
			wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, sent.Copy(), wmtest.Event("a2")))
			wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a3")))
			sub, messages := wmtest.Join(t, tr)
			got := wmtest.Next(t, messages, "a1")
			if !bytes.Equal(got.Payload, sent.Payload) || transport.Key(got) != "a" {
				t.Errorf("got %q with %v, want %q", got.Payload, got.Metadata, sent.Payload)
			}
			got.Ack()
			wmtest.Next(t, messages, "a2").Ack()
			wmtest.Next(t, messages, "a3").Ack()
			wmtest.Must(t, sub.Drain(t.Context()))
			if lag, err := tr.(transport.Lagger).Lag(t.Context(), wmtest.Topic, wmtest.Group); err != nil || lag != 0 {
				t.Errorf("the lag is %d, %v; want 0", lag, err)
			}
		})
	}
}

func TestATableThatRefusesEveryEventFailsNoneForGood(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		tr := wmtest.Open(t, settings(), on(db))
		wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1")))
		narrow := `ALTER TABLE watermill_orders ALTER uuid TYPE varchar(2)`
		if d.Name == dialect.MySQL {
			narrow = `ALTER TABLE watermill_orders MODIFY uuid varchar(2)`
		}
		_, err := db.Exec(narrow)
		wmtest.Must(t, err)

		err = tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a-longer-id"))
		if transport.Permanent(err) || !errors.Is(err, transport.ErrTopicUnavailable) {
			t.Errorf("got %v, want that the topic is unavailable", err)
		}
	})
}

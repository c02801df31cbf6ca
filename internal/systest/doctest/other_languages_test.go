package doctest_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/wmsql"
	"github.com/seambus/seambus/transport/memory"
)

// These tests check docs/reference/other-languages.md.

type noted struct{ Text string }

func (noted) EventType() string    { return "noted" }
func (noted) PartitionKey() string { return "" }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type arrival struct {
	noted
	*event.Envelope
	payload, trace string
}

// receive relays the only row of the outbox to a handler.
func receive(t *testing.T, db *sql.DB) arrival {
	broker := memory.New()
	defer broker.Close()
	box, err := outbox.New(db, broker)
	check(t, err)
	b, err := bus.New(broker, bus.WithOutbox(box))
	check(t, err)
	got := make(chan arrival, 1)
	bus.Handle(b, event.NewTopic("notes", noted{}), "g", func(ctx context.Context, e noted) error {
		env, _ := event.FromContext(ctx)
		got <- arrival{noted: e, Envelope: env, trace: trace.SpanContextFromContext(ctx).TraceID().String()}
		return nil
	}, bus.WithDecoder(event.Confluent("", event.WithSequence)))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	defer func() { cancel(); check(t, <-done) }()
	await.That(t, "the event is handled", func() bool { return len(got) > 0 })
	a := <-got
	check(t, db.QueryRow(`SELECT payload FROM seambus_outbox`).Scan(&a.payload))
	return a
}

func TestDocumentedInsertKeepsEveryByte(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/other-languages.md")
	check(t, err)
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const payload = `{"Text":"j\u00f6rg jörg 🙂 C:\\new \"a\" 'b' \/ \n\u0000"}`
		statement := regexp.MustCompile("-- " + string(d.Name) + ".*\n([^;]+);").FindSubmatch(page)[1]
		db := d.Migrated(t, dialect.SetOutbox)
		_, err := db.Exec(string(statement), "id-ö", "notes", "noted", `k\ö`, payload)
		check(t, err)
		if got := receive(t, db); string(got.Data) != payload || got.ID != "id-ö" || got.Envelope.PartitionKey != `k\ö` {
			t.Errorf("got %s in %+v", got.Data, got.Envelope)
		}
	})
}

func TestForeignMessagesPassTheOutboxWhole(t *testing.T) {
	t.Parallel()
	const (
		id         = "0af7651916cd43dd8448eb211c80319c"
		parent     = "00-" + id + "-b7ad6b7169203331-01"
		data       = `{"Text":"jörg"}`
		structured = `{"specversion":"1.0","id":"1","source":"s","type":"noted","partitionkey":"k","sequence":"7","traceparent":"` + parent +
			`","datacontenttype":"text/json","data":` + data + `}`
	)
	binary := message.Metadata{"ce_type": "noted", "ce_partitionkey": "k", "ce_sequence": "7", "ce_traceparent": parent}
	notification, err := json.Marshal(map[string]string{"Type": "Notification", "TopicArn": "a", "Message": structured})
	check(t, err)
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		schema, err := wmsql.New(db)
		check(t, err)
		for _, tc := range []struct {
			md              message.Metadata
			payload, stored string
		}{
			{binary, data, data},
			{binary, "\x00\x00\x00\x00\x01" + data, "\x00\x00\x00\x00\x01" + data},
			{message.Metadata{"content-type": "application/cloudevents+json"}, structured, structured},
			{nil, structured, structured},
			{nil, string(notification), data},
		} {
			q, err := schema.InsertQuery("notes", message.Messages{{UUID: "1", Metadata: tc.md, Payload: []byte(tc.payload)}})
			check(t, err)
			_, err = db.Exec(q.Query, q.Args...)
			check(t, err)
			if got := receive(t, db); got.Text != "jörg" || got.Version != 7 || got.trace != id || got.payload != tc.stored {
				t.Errorf("%q: got %+v with the version %d", tc.payload, got, got.Version)
			}
			if n, err := dbpool.Changed(db.Exec(`DELETE FROM seambus_outbox WHERE type = 'noted' AND partition_key = 'k'`)); n != 1 {
				t.Fatalf("%q: the row lacks its type or key (%v)", tc.payload, err)
			}
		}
		if _, err := schema.InsertQuery("notes", message.Messages{{UUID: "1", Metadata: message.Metadata{"signature": "\xff"}}}); !errors.Is(err, event.ErrInvalid) {
			t.Errorf("binary metadata: %v", err)
		}
	})
}

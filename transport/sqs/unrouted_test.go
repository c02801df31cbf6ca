package sqs_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

func boxTo(t *testing.T, tr transport.Transport) *outbox.Outbox {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(t.TempDir(), "x.db")+"?_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	box, err := outbox.New(db, tr)
	if err != nil {
		t.Fatal(err)
	}
	return box
}

func recordShipped(t *testing.T, box *outbox.Outbox, topic *event.Topic) error {
	t.Helper()
	return box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, shipped{OrderID: "1"}) })
}

// If a transport has no queue for any topic, both bus.New and the outbox's Run fail.
func TestStartRefusesATransportWithoutAnyQueue(t *testing.T) {
	t.Parallel()
	tr := newTransport(t, fakeaws.New(), sqs.WithCreate())
	box := boxTo(t, tr)
	const cause = "cannot publish: sqs: no queue is known for any topic: name its group with WithQueue or WithSoleGroup, or use WithFanout"
	_, err := bus.New(tr, bus.WithOutbox(box))
	wantError(t, err, "outbox seambus "+cause)
	if !errors.Is(err, bus.ErrConfig) {
		t.Errorf("%v is not ErrConfig", err)
	}
	wantError(t, box.Run(t.Context()), strings.TrimPrefix(cause, "cannot publish: "))
}

// While the relay runs, Record refuses an event for a topic without a queue. If such an event was
// recorded before, the bus reports it in Health and in its log.
func TestEventForATopicWithoutAQueueIsReported(t *testing.T) {
	t.Parallel()
	tr := newTransport(t, fakeaws.New(), sqs.WithCreate(), sqs.WithLongPoll(time.Second), sqs.WithQueue("orders", "billing", sqs.Queue{}))
	box := boxTo(t, tr)
	orders, fines := event.NewTopic("orders", shipped{}), event.NewTopic("fines", shipped{})
	if err := recordShipped(t, box, fines); err != nil {
		t.Fatalf("the relay of another process may know a queue: %v", err)
	}
	var log bytes.Buffer
	b, err := bus.New(tr, bus.WithOutbox(box), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	<-b.Ready()
	var found []bus.Problem
	await.That(t, "the bus is unhealthy", func() bool { found = b.Health(t.Context()); return len(found) > 0 })
	if len(found) != 1 || found[0].Part != "outbox seambus" || found[0].Blocks {
		t.Errorf("problems are %+v", found)
	}
	const cause = `no queue is known for topic "fines": name its group with WithQueue`
	wantError(t, found[0].Err, `events of topic "fines" are not published: `+cause)
	wantError(t, recordShipped(t, box, fines), `outbox: record in "fines": sqs: `+cause)
	if err := recordShipped(t, box, orders); err != nil {
		t.Error(err)
	}
	await.That(t, "the other event is sent", func() bool { return box.Stats().Published == 1 })
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if !strings.Contains(log.String(), "outbox row was not published") {
		t.Errorf("the bus logs\n%s", log.String())
	}
}

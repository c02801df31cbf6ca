//go:build unix

package nats

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

func TestFinishedMessagesBehindAnUnfinishedOneStayFinished(t *testing.T) {
	t.Parallel()
	s := newServer(t, "").settings()
	s.Create.Partitions = 1
	tr := open(t, s)
	b := subscribe(t, tr)
	publish(t, tr, "a1")
	b.next("a1")
	publish(t, tr, "b1", "a2")
	b.next("b1").Ack()
	if state, err := tr.Inspect(t.Context(), "orders", "billing"); err != nil || state.Members != 1 {
		t.Errorf("got %+v, %v, want one member", state, err)
	}
	b.Close()
	for group, want := range map[string][]string{"billing": {"a1", "a2"}, "new": {"a1", "b1", "a2"}} {
		state, err := tr.Inspect(t.Context(), "orders", group)
		must(t, err)
		var got []string
		must(t, tr.Peek(t.Context(), "orders", group, func(m *message.Message) { got = append(got, m.UUID) }))
		if !slices.Equal(got, want) || state.Lag != int64(len(want)) || state.Members != 0 || state.Oldest <= 0 {
			t.Errorf("%s: got %v and %+v, want %v", group, got, state, want)
		}
	}
	b = subscribe(t, tr)
	b.next("a1")
	publish(t, tr, "b2")
	b.next("b2")
}

func ordersStream(t *testing.T, tr *natsTransport) *stream {
	s, err := tr.ensureStream(t.Context(), "orders")
	must(t, err)
	return s
}

func awaitLoss(t *testing.T, tr *natsTransport, text string) {
	t.Helper()
	await.That(t, "a loss that says "+text, func() bool {
		return slices.ContainsFunc(tr.Incidents(), func(i transport.Incident) bool { return i.Kind == transport.Loss && strings.Contains(i.Error(), text) })
	})
}

func TestRetentionThatRemovesUnreadMessagesIsReported(t *testing.T) {
	t.Parallel()
	s := newServer(t, "").settings()
	s.Create.Retention = time.Second
	tr := open(t, s)
	subscribe(t, tr).Close()
	publish(t, tr, "a1", "a2")
	await.That(t, "an empty stream", func() bool { return ordersStream(t, tr).State.Msgs == 0 })
	subscribe(t, tr)
	awaitLoss(t, tr, "messages 1 to 2")
	if got, err := tr.Retention(t.Context(), "orders"); err != nil || got != time.Second {
		t.Errorf("the retention is %v, %v", got, err)
	}
}

func TestRemovalWhileAPartitionIsFullIsReported(t *testing.T) {
	t.Parallel()
	s := newServer(t, "").settings()
	s.MaxWaiting, s.Create.Partitions = 1, 1
	tr := open(t, s)
	publish(t, tr, "a1", "b1", "c1")
	subscribe(t, tr).next("a1")
	must(t, ordersStream(t, tr).api.Purge(t.Context()))
	awaitLoss(t, tr, "to 3")
}

func TestRemovalOfHandledMessagesIsNotALoss(t *testing.T) {
	t.Parallel()
	srv := newServer(t, "")
	tr := open(t, srv.settings())
	b := subscribe(t, tr)
	publish(t, tr, "a1")
	b.next("a1").Ack()
	await.That(t, "that idle partitions move too", func() bool {
		g, _, err := tr.look(t.Context(), "orders", "billing")
		return err == nil && !slices.ContainsFunc(g.Partitions, func(p slot) bool { return p.Next < 2 })
	})
	b.Close()
	s := ordersStream(t, tr)
	must(t, s.api.Purge(t.Context()))
	for range 2 { // a change of the settings and a restart must not look like a new stream
		s.Config.MaxAge *= 2
		_, err := tr.js.UpdateStream(t.Context(), s.Config)
		must(t, err)
		tr.Close()
		srv.kill()
		srv.start("")
		tr = open(t, srv.settings())
	}
	subscribe(t, tr).Close()
	if got := tr.Incidents(); got != nil {
		t.Errorf("got incidents %v", got)
	}
}

func TestGroupStartsAgainInAStreamThatWasCreatedAgain(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, "").settings())
	b := subscribe(t, tr)
	publish(t, tr, "a1")
	b.next("a1").Ack()
	b.Close()
	must(t, tr.js.DeleteStream(t.Context(), "seambus_orders"))
	publish(t, tr, "a2", "a3")
	subscribe(t, tr).next("a2")
	awaitLoss(t, tr, "recreated")
}

func TestMetadataStaysData(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, "").settings())
	b := subscribe(t, tr)
	sent := message.NewMessage("id\r\n", nil)
	sent.Metadata = message.Metadata{
		"Nats-Rollup": "all", "Nats-Msg-Id": "same", "Status": "404", escapedHeader: "a=b", "": "x", "a: b": " c ", "ż": "\x00",
		"note": "Nats-Rollup: all", event.MetaPartitionKey: "\xff > *",
	}
	for range 2 {
		must(t, tr.Publisher().Publish("orders", sent))
		got := b.next(sent.UUID)
		if got.Ack(); !maps.Equal(got.Metadata, sent.Metadata) {
			t.Errorf("got %q, want %q", got.Metadata, sent.Metadata)
		}
	}
	sent.Metadata["long"] = strings.Repeat("x", 1<<16)
	for _, topic := range []string{"orders", "orders.>"} {
		if err := tr.Publisher().Publish(topic, sent); !transport.Permanent(err) {
			t.Errorf("%s: got %v, want a permanent error", topic, err)
		}
	}
}

func TestForeignMessagesArrive(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, "").settings())
	b := subscribe(t, tr)
	for i, header := range []natsgo.Header{nil, {"Status": {"100"}}, {escapedHeader: {"%"}}} {
		_, err := tr.js.PublishMsg(t.Context(), &natsgo.Msg{Subject: "seambus.orders.0", Header: header})
		must(t, err)
		b.next(fmt.Sprintf("nats:%d:", i+1)).Ack()
	}
}

func TestLookingCreatesNothingAndNamesAllProblems(t *testing.T) {
	t.Parallel()
	s := newServer(t, "").settings()
	needs := transport.Needs{ReadOnly: true, Publishes: []string{"orders"}, Subscriptions: []transport.Subscription{{Topic: "work", Group: "g"}}}
	must(t, s.Examine(t.Context(), needs))
	_, err := s.Open(t.Context(), needs)
	says(t, err, "seambus_orders is missing")
	s.Create = nil
	tr := open(t, s)
	_, err = tr.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "seambus_work", Retention: jetstream.WorkQueuePolicy, Storage: jetstream.MemoryStorage})
	must(t, err)
	says(t, s.Examine(t.Context(), needs), "seambus_orders is missing", "seambus_groups is missing", "want limits", "want file", "want seambus.work.0")
	if err := tr.Publisher().Publish("orders", keyed("a", "a1")); !errors.Is(err, transport.ErrTopicUnavailable) {
		t.Errorf("got %v, want ErrTopicUnavailable", err)
	}
	s.MaxMessageBytes++
	says(t, s.Examine(t.Context(), needs), "max_payload")
}

func TestInvalidSettingsAreReportedTogether(t *testing.T) {
	t.Parallel()
	s := &Settings{Servers: []string{"me:secret@host"}, User: "me", Credentials: "file", Prefix: ">", TLS: &TLSSettings{Key: "k"}}
	says(t, s.Check(), "servers", "more than one authentication method", "password", "prefix", "tls", "lease", "max_waiting", "max_message_bytes")
	if strings.Contains(s.Check().Error(), "secret") {
		t.Error("the error shows a password")
	}
}

func TestLargestGroupFitsIntoOneMessage(t *testing.T) {
	t.Parallel()
	const base = 1e13
	l := &lease{m: &member{t: new(natsTransport)}, active: t.Context(), read: base + 3*maxOpen, acked: base + 2*maxOpen, unfinished: map[uint64]struct{}{}}
	for i := range uint64(2 * maxOpen) {
		l.unfinished[base+i] = struct{}{}
	}
	at := l.progress().position
	for seq := range l.unfinished {
		if at.finished(seq) {
			t.Fatalf("message %d counts as finished", seq)
		}
	}
	if text, err := json.Marshal(group{Partitions: slices.Repeat([]slot{{position: at}}, maxPartitions)}); err != nil || len(text) > 1_000_000 {
		t.Errorf("the entry has %d bytes, %v", len(text), err)
	}
}

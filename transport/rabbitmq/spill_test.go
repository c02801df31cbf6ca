package rabbitmq

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

// payloadOf returns a payload of several blocks, which differs for each id.
func payloadOf(id string) []byte { return bytes.Repeat([]byte(fmt.Sprintf("%-10s", id)), 15_000) }

func TestBacklogBeyondTheBudgetWaitsInAFile(t *testing.T) {
	t.Parallel()
	const budget, handlers, keys = 1 << 20, 3, "abcdefghijklmnopqrst"
	tr := open(t, settings(t))
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
	must(t, err)
	messages, err := sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Budget: readahead.New(budget), Handlers: handlers}), "orders")
	must(t, err)
	m, s := &member{sub, t, messages}, sourcesOf(tr, "")[0]
	n := s.session.Load()
	for round := range 2 {
		msgs := numbered(keys, 2*round+1, 2*round+2)
		for _, msg := range msgs {
			msg.Payload = payloadOf(msg.UUID)
		}
		fill(t, tr, msgs)
		await.That(t, "the member has all events, and each handler one from the file", func() bool {
			return n.lanes.Len() == len(msgs) && len(s.loaded) == handlers
		})
		n.payloads.mu.Lock()
		if held := n.payloads.inMemory; held < budget/8 || held > budget/2 {
			t.Errorf("%d bytes are in memory, and the budget is %d", held, budget)
		}
		n.payloads.mu.Unlock()
		failed := make(map[string]bool)
		for range 2 * len(msgs) {
			msg := m.next("")
			if !bytes.Equal(msg.Payload, payloadOf(msg.UUID)) {
				t.Fatalf("%s has the payload %.20q", msg.UUID, msg.Payload)
			}
			if failed[msg.UUID] = !failed[msg.UUID]; failed[msg.UUID] {
				clear(msg.Payload)
				msg.Nack()
			} else {
				msg.Ack()
			}
		}
		await.That(t, "all are finished", func() bool { return n.lanes.Len() == 0 })
	}
}

func TestEventsComeAgainIfTheFileCannotBeRead(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
	must(t, err)
	messages, err := sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Budget: readahead.New(1)}), "orders")
	must(t, err)
	m, n := &member{sub, t, messages}, sourcesOf(tr, "")[0].session.Load()
	msgs := events("a1", "a2", "a3")
	msgs[1].Payload = payloadOf("a2")
	fill(t, tr, msgs)
	await.That(t, "the member has all events", func() bool { return n.lanes.Len() == len(msgs) })
	n.payloads.mu.Lock()
	must(t, n.payloads.file.Truncate(0))
	n.payloads.mu.Unlock()
	msg := m.next("a1")
	for msg.UUID == "a1" { // its ack may be lost with the connection
		msg.Ack()
		msg = m.next("")
	}
	if !bytes.Equal(msg.Payload, payloadOf("a2")) {
		t.Errorf("got %s with the payload %.20q, want a2", msg.UUID, msg.Payload)
	}
}

func TestFileIsEncryptedHasNoNameAndReusesItsSpace(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	var s spill
	defer s.close()
	add := func(id string) *item {
		it := &item{msg: message.NewMessage(id, payloadOf(id))}
		must(t, s.add(it, 0))
		return it
	}
	content := func() []byte {
		all, err := io.ReadAll(io.NewSectionReader(s.file, 0, 1<<30))
		must(t, err)
		return all
	}
	for range 2 {
		stuck := add("stuck")
		for range 10 {
			s.remove(add("passing"))
		}
		if all := content(); len(all) > 6*blockBytes || bytes.Contains(all, []byte("stuck     ")) {
			t.Errorf("the file has %d bytes for two payloads, or their text", len(all))
		}
		if got, err := s.read(stuck.spilled); err != nil || !bytes.Equal(got, payloadOf("stuck")) {
			t.Errorf("got %.20q and %v", got, err)
		}
		s.remove(stuck)
		if names, _ := os.ReadDir(dir); len(names) > 0 || len(content()) > 0 {
			t.Errorf("the directory has %v, and the unused file %d bytes", names, len(content()))
		}
	}
}

func TestPayloadStaysInMemoryWithoutATemporaryDirectory(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	var s spill
	it := &item{msg: message.NewMessage("a1", payloadOf("a1"))}
	if err := s.add(it, 0); err == nil || it.spilled.bytes > 0 || !bytes.Equal(it.msg.Payload, payloadOf("a1")) {
		t.Errorf("got %v, and the payload %.20q", err, it.msg.Payload)
	}
}

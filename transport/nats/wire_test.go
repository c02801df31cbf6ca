package nats

import (
	"maps"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/event"
)

func TestOnlyMessagesOfOtherProducersGetPropertiesAsMetadata(t *testing.T) {
	t.Parallel()
	raw := &jetstream.RawStreamMsg{Subject: "orders.3", Sequence: 7, Time: time.Unix(1_700_000_000, 0), Header: natsgo.Header{"Nats-Msg-Id": {"m1"}}}
	want := message.Metadata{"Nats-Msg-Id": "m1", "nats_subject": "orders.3", "nats_sequence": "7", "nats_timestamp": "2023-11-14T22:13:20Z"}
	if got := decode(raw).message().Metadata; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	raw.Header = Defaults().encode(message.NewMessage("e1", nil)).Header
	if got := decode(raw).message().Metadata; len(got) > 0 {
		t.Errorf("our own message has got %v", got)
	}
}

func TestRecordHasTheTimeOfTheServer(t *testing.T) {
	t.Parallel()
	if got := decode(&jetstream.RawStreamMsg{Time: time.Unix(1_700_000_000, 0)}).published; got != 1_700_000_000 {
		t.Errorf("got %d", got)
	}
}

// A producer may use Nats-Msg-Id again after the stream's duplicate window.
func TestRepeatedMessageIDIsANewEvent(t *testing.T) {
	t.Parallel()
	idAt := func(seq uint64) string {
		return decode(&jetstream.RawStreamMsg{Sequence: seq, Header: natsgo.Header{"Nats-Msg-Id": {"step-1"}}}).id
	}
	if first, second := idAt(1), idAt(2); first == second || first != idAt(1) {
		t.Errorf("two messages have the ids %s and %s", first, second)
	}
}

// Bus, outbox and publisher each check the size of a message.
func TestSizeIsExactAndAllocatesNothingForPlainHeaders(t *testing.T) {
	plain := (&event.Envelope{ID: "e1", Source: "shop", Type: "order.placed", PartitionKey: "7", Data: []byte("{}")}).Message()
	odd := plain.Copy()
	odd.Metadata["Nats-Rollup"], odd.Metadata["a{b"], odd.Metadata["note"], odd.Metadata["empty"] = "all", "c", " two\nlines", ""
	for _, msg := range []*message.Message{plain, odd} {
		for _, s := range []*Settings{Defaults(), {CloudEventsPrefix: "ce-"}} {
			if got, want := s.Capabilities().Limits.Size(msg), s.encode(msg).Size(); got != want {
				t.Errorf("prefix %s, metadata %v: got %d bytes, the client counts %d", s.CloudEventsPrefix, msg.Metadata, got, want)
			}
		}
	}
	s := Defaults()
	if n := testing.AllocsPerRun(100, func() { s.size(plain) }); n > 0 {
		t.Errorf("%v allocations, want none", n)
	}
}

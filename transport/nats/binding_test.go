package nats

import (
	"maps"
	"strings"
	"testing"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/event"
)

func TestMessageOfTheCloudEventsBindingIsRead(t *testing.T) {
	t.Parallel()
	r := decode(&jetstream.RawStreamMsg{Data: []byte("{}"), Header: natsgo.Header{
		"ce-specversion": {"1.0"}, "ce-id": {"1234"}, "Ce-Type": {"order.placed"}, "ce-source": {"/shop/50%"},
		"ce-subject": {"Euro%20%e2%82%AC+1"}, "ce-partitionkey": {`"a \"b\""`}, "ce-datacontenttype": {"application/json"},
	}})
	msg := r.message()
	env, err := event.FromMessage(msg)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join([]string{r.id, r.key, env.Type, env.Source, env.Subject, env.ContentType, msg.Metadata["ce-id"]}, "|")
	if want := `1234|a "b"|order.placed|/shop/50%|Euro €+1|application/json|1234`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	invalid := decode(&jetstream.RawStreamMsg{Header: natsgo.Header{"ce-id": {"%C0%A0"}, "ce-type": {"order.placed"}}})
	if _, err := event.FromMessage(invalid.message()); err == nil {
		t.Error("an ID with invalid UTF-8 was accepted")
	}
}

func TestCloudEventsPrefixSelectsTheHeadersAndKeepsTheMetadata(t *testing.T) {
	t.Parallel()
	msg := (&event.Envelope{
		ID: "e1", Source: "shop", Type: "order.placed", PartitionKey: "\"50% €\"", ContentType: "application/json",
		Metadata: map[string]string{"tenant": "a b", "ce-id": "custom", "Ce-Note": "%41", "ce_Mixed": "x", "ce_datacontenttype": "y", "ce_empty": ""},
	}).Message()
	for s, want := range map[*Settings]map[string]string{
		Defaults(): {"ce_id": "e1", "ce_partitionkey": `"50% €"`, "ce-id": "custom", "ce-type": ""},
		{CloudEventsPrefix: "ce-"}: {
			"ce-id": "e1", "ce-specversion": "1.0", "ce-partitionkey": "%2250%25%20%E2%82%AC%22", "ce-datacontenttype": "application/json",
			"tenant": "a b", "ce_id": "",
		},
	} {
		header := s.encode(msg).Header
		for name, value := range want {
			if got := header.Get(name); got != value {
				t.Errorf("prefix %s: header %s is %q, want %q", s.CloudEventsPrefix, name, got, value)
			}
		}
		if got := decode(&jetstream.RawStreamMsg{Header: header}).message(); got.UUID != msg.UUID || !maps.Equal(got.Metadata, msg.Metadata) {
			t.Errorf("prefix %s: received %s with %v, want %v", s.CloudEventsPrefix, got.UUID, got.Metadata, msg.Metadata)
		}
	}
}

package protoevent_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/protoevent"
	"github.com/seambus/seambus/internal/events/header"
)

type (
	inProto struct{ *wrapperspb.StringValue }
	inJSON  struct{ Value string }
)

func (inProto) EventType() string      { return "proto" }
func (e inProto) PartitionKey() string { return e.GetValue() }
func (inJSON) EventType() string       { return "json" }
func (e inJSON) PartitionKey() string  { return e.Value }

var foreign = event.NewTopic("foreign", inProto{}, inJSON{}).WithCodec(protoevent.Codec{})

const (
	frame  = "\x00\x00\x00\x01\x02" // schema 258
	protoA = "\x0a\x01a"
)

func TestOtherMediaTypesOfProtobuf(t *testing.T) {
	t.Parallel()
	for _, media := range []string{"application/x-protobuf; messageType=a", "application/vnd.google.protobuf", "application/vnd.shop+protobuf"} {
		if e, err := foreign.Decode(&event.Envelope{Type: "proto", ContentType: media, Data: []byte(protoA)}); err != nil || e.PartitionKey() != "a" {
			t.Errorf("%s: %v, %v", media, e, err)
		}
	}
}

func TestConfluentFramingIsReadOrNamed(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ wire, data, indexes, want string }{
		{"json", `{"Value":"a"}`, "", "a"},
		{"proto", "\x00" + protoA, "0", "a"},
		{"proto", "\x04\x02\x80\x01" + protoA, "1.64", "a"},
		{"proto", "\x00", "0", ""},
	} {
		msg := message.NewMessage("1", []byte(frame+tc.data))
		env, err := event.Confluent(tc.wire, nil)(msg)
		if err != nil || env.Metadata["confluent_schema_id"] != "258" || env.Metadata["confluent_message_indexes"] != tc.indexes {
			t.Fatalf("%q: %+v, %v", tc.data, env, err)
		}
		if e, err := foreign.Decode(env); err != nil || e.PartitionKey() != tc.want {
			t.Errorf("%q: %v, %v", tc.data, e, err)
		}
		for _, wire := range []string{"", tc.wire} {
			if _, err := foreign.Decode(&event.Envelope{Type: wire, Data: msg.Payload}); err == nil || !strings.Contains(err.Error(), "event.Confluent") {
				t.Errorf("%q without the decoder: %v", tc.data, err)
			}
		}
	}
	for _, broken := range []string{`{"Value":`, "\x04\x02", "\x02\x01", "\xfe\xff\xff\xff\x7f"} {
		if _, err := event.Confluent("proto", nil)(message.NewMessage("1", []byte(frame+broken))); !errors.Is(err, event.ErrContract) {
			t.Errorf("%q: %v", broken, err)
		}
	}
}

func TestTombstoneIsNotAnEmptyEventOfTheDefaultType(t *testing.T) {
	t.Parallel()
	msg := message.NewMessage("1", nil)
	if env, err := event.Confluent("proto", nil)(msg); !errors.Is(err, event.ErrContract) || !strings.Contains(err.Error(), "tombstone") {
		t.Errorf("got %+v, %v", env, err)
	}
	msg.Metadata.Set(header.Type, "proto")
	if _, err := event.Confluent("json", nil)(msg); err != nil {
		t.Errorf("with a type: %v", err)
	}
}

func FuzzConfluent(f *testing.F) {
	for _, seed := range []string{frame + `{"Value":"a"}`, frame + "\x04\x02\x00" + protoA, frame + "\x00", protoA} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		msg := message.NewMessage("1", bytes.Clone(data))
		msg.Metadata[header.Type] = "proto"
		env, err := event.Confluent("json", nil)(msg)
		if !bytes.Equal(msg.Payload, data) || len(msg.Metadata) != 1 {
			t.Fatal("the decoder changed the message")
		}
		if !errors.Is(err, event.ErrContract) && (env.Type != "proto" || !bytes.HasSuffix(data, env.Data)) {
			t.Fatalf("%+v", env)
		}
	})
}

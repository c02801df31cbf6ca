package event

import (
	"cmp"
	"fmt"
	"reflect"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
)

// cqrsNames translates between wire names and the names of Watermill's package cqrs. Its zero value
// is for a topic without such names.
type cqrsNames struct {
	byWire, wires map[string]string
	decorator     *decorator // nil if the marshaler sets only the name
}

// WithCQRS returns a copy of t that interoperates with the event buses and processors in
// Watermill's cqrs package. Pass the marshaler that they use, such as cqrs.JSONMarshaler{}. For
// cqrs.ProtoMarshaler, also call WithCodec(protoevent.Codec{}).
//
// Outgoing events include the "name" header, which cqrs processors require, and incoming messages
// that have only this header are decoded by that name. An event that embeds a protobuf message uses
// that message's name. By default, Watermill's names contain the Go package and type, so do not
// rename either.
//
// If you wrap Watermill's marshaler in your own type to add headers, outgoing events include those
// headers too. To obtain them, Seambus calls your marshaler as well as the topic's codec, so each
// event is marshaled twice. These headers are omitted, with a single warning to slog.Default, if
// the marshaler fails, if its format differs from that of the topic's codec, or if the topic is
// encrypted.
//
// If marshaler is nil, WithCQRS returns t. It panics if a name is empty or duplicated, or if
// marshaler reads the name from a different header.
//
// A message whose name the topic does not list is dead-lettered. On SQS, a Watermill consumer needs
// sqs.Marshaler to read messages that have a binary payload or more than ten headers.
func (t *Topic) WithCQRS(marshaler interface {
	Name(event any) string
	NameFromMessage(msg *message.Message) string
},
) *Topic {
	if marshaler == nil {
		return t
	}
	u := *t
	u.cqrs = cqrsNames{byWire: make(map[string]string), wires: make(map[string]string), decorator: newDecorator(marshaler)}
	for _, wire := range t.order {
		rt := t.types[wire]
		name := marshaler.Name(reflect.New(protoMessageOr(rt)).Interface())
		probe := message.NewMessage("", nil)
		probe.Metadata[metadata.CQRSName] = name
		switch other, taken := u.cqrs.wires[name]; {
		case name == "":
			panic(fmt.Errorf("event: topic %q: the cqrs name of %s is empty: check the marshaler's GenerateName", t.name, rt))
		case taken:
			panic(fmt.Errorf("event: topic %q: %s and %s have the same cqrs name %q: set the marshaler's GenerateName", t.name, t.types[other], rt, name))
		case marshaler.NameFromMessage(probe) != name:
			panic(fmt.Errorf("event: topic %q: %T does not read the header %q: let it read %s, and use a decoder for its messages",
				t.name, marshaler, metadata.CQRSName, header.Type))
		}
		u.cqrs.byWire[wire], u.cqrs.wires[name] = name, wire
	}
	return &u
}

// protoMessageOr returns the protobuf message that rt embeds, or else rt.
func protoMessageOr(rt reflect.Type) reflect.Type {
	if rt.Kind() != reflect.Struct {
		return rt
	}
	for _, f := range reflect.VisibleFields(rt) {
		if _, proto := f.Type.MethodByName("ProtoReflect"); proto && f.Anonymous && f.Type.Kind() == reflect.Pointer {
			return f.Type.Elem()
		}
	}
	return rt
}

// typed returns env with a type. An unknown name stays as it is, so that errors and logs show it.
func (n cqrsNames) typed(env *Envelope) *Envelope {
	if n.wires == nil || env.Type != "" {
		return env
	}
	name := env.Metadata[metadata.CQRSName]
	typed := *env // a decoder may share its envelope
	typed.Type = cmp.Or(n.wires[name], name)
	return &typed
}

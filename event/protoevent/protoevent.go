// Package protoevent encodes events as protobuf messages. A topic can mix protobuf and JSON events.
//
// To define an event, embed the generated message and add a wire name and partition key:
//
//	type OrderPlaced struct{ *shopv1.OrderPlaced }
//
//	func (OrderPlaced) EventType() string      { return "order.placed" }
//	func (e OrderPlaced) PartitionKey() string { return e.GetOrderId() }
//
//	var Orders = event.NewTopic("orders", OrderPlaced{}, OrderCancelled{}).WithCodec(protoevent.Codec{})
//
// Event types that do not embed a protobuf message are still encoded as JSON. The optional methods
// AggregateVersion, EventID, SchemaVersion and Validate work as they do for any event.
//
// Use `buf breaking` to detect incompatible changes to .proto files; see
// docs/reference/contracts.md.
package protoevent

import (
	"fmt"
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/seambus/seambus/event"
)

// Codec encodes events that embed a protobuf message, using the binary wire format. Pass it to
// [event.Topic.WithCodec]. The topic's other event types keep their previous codec.
type Codec struct{}

// ContentType returns "application/protobuf", the media type of CloudEvents' protobuf binding.
func (Codec) ContentType() string { return "application/protobuf" }

// Encodes reports whether events of type rt embed a protobuf message.
func (Codec) Encodes(rt reflect.Type) bool {
	_, ok := embedded(rt)
	return ok
}

// MessageName returns the full name of the protobuf message embedded in rt. It is used to generate
// contract files.
func (Codec) MessageName(rt reflect.Type) string {
	field, ok := embedded(rt)
	if !ok {
		return ""
	}
	m := reflect.Zero(field.Type).Interface().(proto.Message)
	return string(m.ProtoReflect().Descriptor().FullName())
}

// Sample returns an event of type rt whose message fields are set by calling value with each
// field's name and zero value. Lists, maps, enums and booleans are left empty. Contract checks use
// it to find the fields that make up the partition key.
func (Codec) Sample(rt reflect.Type, value func(field string, zero any) any) any {
	v := reflect.New(rt).Elem()
	if field, ok := embedded(rt); ok {
		message := reflect.New(field.Type.Elem())
		fill(message.Interface().(proto.Message).ProtoReflect(), "", nil, value)
		v.FieldByIndex(field.Index).Set(message)
	}
	return v.Interface()
}

func fill(m protoreflect.Message, path string, outer []protoreflect.FullName, value func(string, any) any) {
	name := m.Descriptor().FullName()
	if slices.Contains(outer, name) { // the message contains itself
		return
	}
	for i := range m.Descriptor().Fields().Len() {
		f := m.Descriptor().Fields().Get(i)
		field := path + f.JSONName()
		switch {
		case f.IsList(), f.IsMap(), f.Kind() == protoreflect.EnumKind, f.Kind() == protoreflect.BoolKind:
		case f.Message() != nil:
			fill(m.Mutable(f).Message(), field+".", append(outer, name), value)
		default:
			m.Set(f, protoreflect.ValueOf(value(field, m.Get(f).Interface())))
		}
	}
}

// Marshal encodes the message embedded in v. The encoding is deterministic within one build of a
// program. It returns an error if the embedded message is nil.
func (Codec) Marshal(v any) ([]byte, error) {
	m, ok := v.(proto.Message)
	if !ok {
		return nil, event.Permanent(fmt.Errorf("protoevent: %T does not embed a protobuf message", v))
	}
	if !m.ProtoReflect().IsValid() {
		return nil, event.Permanent(fmt.Errorf("protoevent: the message of %T is nil", v))
	}
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	return data, event.Permanent(err)
}

// Unmarshal decodes data into a new message and embeds that in the event that v points to. Unknown
// fields are kept.
func (Codec) Unmarshal(data []byte, v any) error {
	target := reflect.Indirect(reflect.ValueOf(v))
	field, ok := embedded(target.Type())
	if !ok || !target.CanSet() {
		return fmt.Errorf("protoevent: %T does not embed a protobuf message", v)
	}
	message := reflect.New(field.Type.Elem())
	if err := proto.Unmarshal(data, message.Interface().(proto.Message)); err != nil {
		return fmt.Errorf("protoevent: decode %s: %w", field.Type.Elem(), err)
	}
	target.FieldByIndex(field.Index).Set(message)
	return nil
}

// embedded returns the embedded pointer to a generated message. It may be in an embedded struct.
func embedded(rt reflect.Type) (reflect.StructField, bool) {
	if rt == nil || rt.Kind() != reflect.Struct {
		return reflect.StructField{}, false
	}
	for f := range rt.Fields() {
		switch {
		case !f.Anonymous:
		case f.IsExported() && f.Type.Kind() == reflect.Pointer && f.Type.Implements(reflect.TypeFor[proto.Message]()):
			return f, true
		default:
			if inner, ok := embedded(f.Type); ok {
				inner.Index = append(f.Index, inner.Index...)
				return inner, true
			}
		}
	}
	return reflect.StructField{}, false
}

package contract

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/jsonfields"
)

// Contract describes the events of one topic, as its producers and consumers agreed on them.
type Contract struct {
	Topic string `json:"topic"`
	// Types holds the event types by their wire names.
	Types map[string]Type `json:"types"`
	// Format is the version of the rules by which [Of] derived the schemas. It is zero in the first
	// format.
	Format int `json:"format,omitempty"`
	// FirstFormat holds the types whose schemas differ in the first format. [Compare] uses them if the
	// other contract has that format.
	FirstFormat map[string]Type `json:"firstFormat,omitempty"`
}

// Type describes the events of one wire name.
type Type struct {
	// Key shows how the partition key is built, with field names in braces: "{orderId}" or
	// "customer-{customer.id}". For a key that the program computes from fields, it has a checksum.
	// It is empty for events without a key.
	Key string `json:"key"`
	// SchemaVersion is the result of the event's SchemaVersion method. It is empty if there is no
	// such method.
	SchemaVersion string `json:"schemaVersion,omitempty"`
	// ContentType is empty for JSON.
	ContentType string `json:"contentType,omitempty"`
	// Schema is the JSON Schema of the payload. For other content types, it contains only the
	// payload's contentMediaType, and the name of the message as format.
	Schema *jsonschema.Schema `json:"schema,omitempty"`
	// Upgrades holds the schemas of old versions that consumers can still decode, by version. See
	// [event.Topic.WithUpgrades].
	Upgrades map[string]*jsonschema.Schema `json:"upgrades,omitempty"`
}

// Of derives the contract of topic from its Go types. It returns an error that names each field
// that would not arrive. These details of a type appear in the contract:
//
//   - A field with the option omitempty or omitzero is optional. So are those of an embedded pointer.
//   - The text of a tag `jsonschema:"…"` is the description of the field.
//   - The method Enum() []any lists all values of a type.
//
// If a type has its own MarshalJSON or MarshalText, the contract has only the type's name or
// format. To learn which fields make up the partition key, Of calls PartitionKey on sample events.
// It misses a change of the key if the key depends on a map, an interface, a boolean or an
// unexported field, or if PartitionKey panics on a sample. For a Protobuf event, the contract has
// only the names, the partition key and the content type.
//
// Of does not report three losses: unexported fields are not sent, a value in an any loses its Go
// type, and invalid UTF-8 becomes U+FFFD. If you use your own codec, nothing is checked.
func Of(topic *event.Topic) (*Contract, error) {
	if topic == nil {
		return nil, errors.New("contract: topic is nil")
	}
	c := &Contract{Topic: topic.Name(), Types: make(map[string]Type), Format: currentFormat}
	var errs []error
	for _, wire := range topic.Types() {
		for _, err := range c.addType(topic, wire) {
			errs = append(errs, fmt.Errorf("contract: topic %q, type %q: %w", topic.Name(), wire, err))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Contract) addType(topic *event.Topic, wire string) (errs []error) {
	rt, _ := topic.GoType(wire)
	for _, loss := range jsonfields.LossesIn(topic.Codec(rt), rt, jsonfields.Sends|jsonfields.Receives) {
		errs = append(errs, errors.New(loss))
	}
	if len(errs) > 0 {
		return errs
	}
	t, err := typeOf(topic, wire, false)
	if err != nil {
		return []error{err}
	}
	c.Types[wire] = t
	if first, err := typeOf(topic, wire, true); err == nil {
		c.keepFirstFormat(wire, first)
	}
	return nil
}

func typeOf(topic *event.Topic, wire string, firstFormat bool) (t Type, err error) {
	rt, _ := topic.GoType(wire)
	t.Key, t.SchemaVersion = probe(rt, topic.Codec(rt))
	if contentType := topic.ContentType(wire); contentType != (event.JSON{}).ContentType() {
		t.ContentType = contentType
	}
	if t.Schema, err = payloadOf(topic, rt, firstFormat); err != nil {
		return t, err
	}
	for version, old := range topic.OldTypes(wire) {
		schema, err := payloadOf(topic, old, firstFormat)
		if err != nil {
			return t, fmt.Errorf("schema version %q: %w", version, err)
		}
		if t.Upgrades == nil {
			t.Upgrades = make(map[string]*jsonschema.Schema)
		}
		t.Upgrades[version] = schema
	}
	return t, nil
}

// payloadOf returns the schema of the payload of events of type rt. For payloads that are not JSON,
// it has only the content type and, if the codec knows it, the name of the message.
func payloadOf(topic *event.Topic, rt reflect.Type, firstFormat bool) (*jsonschema.Schema, error) {
	codec := topic.Codec(rt)
	if codec.ContentType() == (event.JSON{}).ContentType() {
		return infer(rt, firstFormat)
	}
	s := &jsonschema.Schema{ContentMediaType: codec.ContentType()}
	if named, ok := codec.(interface{ MessageName(rt reflect.Type) string }); ok {
		s.Format = named.MessageName(rt)
	}
	return s, nil
}

// Write writes c as indented JSON. Equal contracts give equal text, so a file under version control
// changes only if the contract does.
func (c *Contract) Write(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(c)
}

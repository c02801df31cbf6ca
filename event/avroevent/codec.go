package avroevent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/seambus/seambus/event"
)

// Codec declares that all events of a topic are Avro. Pass it to [event.Topic.WithCodec]. Every
// event type needs an AvroSchema() string method that returns a self-contained record schema.
//
// Codec has no schema registry, so it cannot encode or decode events itself. Record and handle
// them with the topic that [Producer] or [Consumer] returns.
type Codec struct{}

var errNotConnected = event.Disclose(errors.New("avroevent: the topic has no schema registry: use the topic that avroevent.Producer or avroevent.Consumer returns"))

// ContentType returns "application/avro".
func (Codec) ContentType() string { return "application/avro" }

// Ready returns an error, so that a bus that handles the topic without a registry fails to start.
func (Codec) Ready() error { return errNotConnected }

// Marshal returns an error; see [Codec].
func (Codec) Marshal(any) ([]byte, error) { return nil, event.Permanent(errNotConnected) }

// Unmarshal returns an error; see [Codec].
func (Codec) Unmarshal([]byte, any) error { return errNotConnected }

// codec is a [Codec] with a registry.
type codec struct {
	types    []*eventType
	registry *registry
	produces bool
	resolved sync.Map // resolution → *avro.Schema
}

// resolution identifies a writer's schema that was resolved against the schema of an event type.
type resolution struct {
	writer *avro.Schema
	reader *eventType
}

func (*codec) ContentType() string { return Codec{}.ContentType() }

func (c *codec) Marshal(v any) ([]byte, error) {
	if !c.produces {
		return nil, event.Permanent(errors.New("avroevent: the topic is from avroevent.Consumer: call avroevent.Producer to record its events"))
	}
	t, err := c.typeOf(v)
	if err != nil {
		return nil, event.Permanent(err)
	}
	id, err := c.idOf(context.Background(), t)
	if err != nil {
		return nil, event.Unavailable(err) // even a rejection can be fixed in the registry
	}
	data, err := new(sr.ConfluentHeader).AppendEncode(nil, id, nil)
	if err == nil {
		data, err = t.schema.AppendEncode(data, v)
	}
	return data, event.Permanent(withoutValues(err))
}

func (c *codec) idOf(ctx context.Context, t *eventType) (int, error) {
	id, err := c.registry.register(ctx, t.subject, t.text)
	if err != nil {
		return 0, fmt.Errorf("schema of %s: %w", t.goType, err)
	}
	return id, nil
}

func (c *codec) Unmarshal(data []byte, v any) error {
	t, err := c.typeOf(v)
	if err != nil {
		return err
	}
	writer, body, err := c.registry.writerOf(data)
	if err != nil {
		return err
	}
	schema, err := c.resolve(resolution{writer.schema, t})
	if err != nil {
		return event.Disclose(fmt.Errorf("%s cannot read the schema with which record %s was written: %w", t.goType, writer.fullName, err))
	}
	rest, err := schema.Decode(body, v)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes follow the Avro record", len(rest))
	}
	return withoutValues(err)
}

func (c *codec) resolve(r resolution) (*avro.Schema, error) {
	if schema, ok := c.resolved.Load(r); ok {
		return schema.(*avro.Schema), nil
	}
	schema, err := avro.Resolve(r.writer, r.reader.schema)
	if err == nil {
		c.resolved.Store(r, schema)
	}
	return schema, err
}

// PayloadType returns the event type of a message that has no type header, as Confluent's
// serializers send it. For a record that the topic does not list, it returns the record's name.
func (c *codec) PayloadType(data []byte) (string, error) {
	writer, _, err := c.registry.writerOf(data)
	if err != nil {
		return "", err
	}
	if t := c.typeFor(writer); t != nil {
		return t.wire, nil
	}
	return writer.fullName, nil
}

// typeOf returns the type of v, which is an event or a pointer to one.
func (c *codec) typeOf(v any) (*eventType, error) {
	rt := reflect.TypeOf(v)
	for _, t := range c.types {
		if rt == t.goType || rt == reflect.PointerTo(t.goType) {
			return t, nil
		}
	}
	return nil, fmt.Errorf("avroevent: %T was added to the topic after avroevent.Producer or avroevent.Consumer: add upgrades before that call", v)
}

// typeFor returns the current type that reads a record, or nil. As in Avro's schema resolution,
// the namespace may differ.
func (c *codec) typeFor(r record) *eventType {
	var sameName *eventType
	for _, t := range c.types {
		switch {
		case t.old:
		case t.fullName == r.fullName:
			return t
		case sameName == nil && slices.Contains(t.names, unqualified(r.fullName)):
			sameName = t
		}
	}
	return sameName
}

// withoutValues drops the library's explanation of a mismatch, which can quote the event's data.
func withoutValues(err error) error {
	mismatch, ok := errors.AsType[*avro.SemanticError](err)
	if !ok {
		return err
	}
	if _, short := errors.AsType[*avro.ShortBufferError](err); short {
		return event.Disclose(fmt.Errorf("the payload ends within field %q", mismatch.Field))
	}
	return event.Disclose(fmt.Errorf("field %q: the value does not fit the Avro %s or the Go type %v", mismatch.Field, cmp.Or(mismatch.AvroType, "schema"), mismatch.GoType))
}

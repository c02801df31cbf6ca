package event

import (
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/metadata"
)

// decorator reads the headers that a marshaler of cqrs adds to its messages.
type decorator struct {
	marshal func(event any) (*message.Message, error)
	warned  sync.Once
}

// newDecorator returns nil for a marshaler that cannot marshal, and for Watermill's plain ones.
func newDecorator(marshaler any) *decorator {
	m, ok := marshaler.(interface {
		Marshal(event any) (*message.Message, error)
	})
	switch strings.TrimPrefix(fmt.Sprintf("%T", marshaler), "*") { // importing cqrs would link two libraries for protobuf
	case "cqrs.JSONMarshaler", "cqrs.ProtoMarshaler", "cqrs.ProtobufMarshaler":
		return nil
	}
	if !ok {
		return nil
	}
	return &decorator{marshal: m.Marshal}
}

// cqrsHeaders returns the headers that cqrs would give e, or nil if the topic is not shared with cqrs. A
// marshaler's failure is no error, because programs of earlier releases have never had it called.
func (t *Topic) cqrsHeaders(wire string, e Event) map[string]string {
	name, shared := t.cqrs.byWire[wire]
	if !shared {
		return nil
	}
	headers := map[string]string{metadata.CQRSName: name}
	d := t.cqrs.decorator
	if d == nil {
		return headers
	}
	err := errors.New("the topic is encrypted, but headers would not be")
	if t.keys == nil {
		err = d.addHeaders(headers, e, t.Codec(t.types[wire]))
	}
	if err != nil {
		d.warned.Do(func() {
			slog.Warn("events are sent without the headers of their cqrs marshaler", "topic", t.name, "type", wire, "error", err)
		})
	}
	return headers
}

// addHeaders gives the marshaler what a program on cqrs publishes: usually a pointer to the event or its
// protobuf message, and otherwise the value.
func (d *decorator) addHeaders(headers map[string]string, e Event, codec Codec) error {
	value := reflect.Indirect(reflect.ValueOf(e))
	pointer := reflect.New(value.Type())
	pointer.Elem().Set(value)
	forms := []any{pointer.Interface(), value.Interface()}
	if proto := protoMessageOr(value.Type()); proto != value.Type() {
		for field, v := range value.Fields() {
			if field.Type == reflect.PointerTo(proto) && field.IsExported() {
				forms = append([]any{v.Interface()}, forms...)
			}
		}
	}
	var errs []error
	for _, form := range forms {
		msg, err := d.try(form)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if codec.Unmarshal(msg.Payload, reflect.New(value.Type()).Interface()) != nil {
			return errors.New("the topic's codec cannot read the marshaler's payload, so headers that describe it, such as its compression, would be wrong")
		}
		for key, text := range msg.Metadata {
			if key != metadata.CQRSName && !strings.HasPrefix(key, "ce_") {
				headers[key] = text
			}
		}
		return nil
	}
	return errors.Join(errs...)
}

// try turns a panic, as from a type assertion, into an error.
func (d *decorator) try(e any) (msg *message.Message, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("the marshaler panicked: %v", v)
		}
	}()
	if msg, err = d.marshal(e); err == nil && msg == nil {
		err = errors.New("the marshaler returned no message")
	}
	return msg, err
}

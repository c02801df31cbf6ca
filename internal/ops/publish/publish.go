// Package publish turns JSON into events for `seambus publish`. It builds no envelope: its events go
// through Record and Publish like those of a program, so they have the same form.
//
//	read.go     splits the input into payloads
//	form.go     gives a payload its key, id and version, and checks it against a contract
//	publish.go  checks the events against the transport, and sends them
package publish

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// A batch ends with the event that reaches one of these limits.
const (
	batchEvents = 2000
	batchBytes  = 4 << 20
)

// Events are the events of one input, in its order.
type Events struct {
	form *Form
	all  []raw
}

// Len returns the number of events.
func (e *Events) Len() int { return len(e.all) }

// Check returns an error that names each line that a bus with these options would refuse on t. It sends nothing.
func (e *Events) Check(ctx context.Context, t transport.Transport, opts ...bus.Option) error {
	topic, err := e.topic()
	if err != nil {
		return err
	}
	b, err := bus.New(discarding{t}, opts...)
	if err != nil {
		return err
	}
	var bad problems
	for _, one := range e.all {
		bad.add(one.line, b.Publish(ctx, topic, one.event()))
	}
	return bad.err()
}

// Publish sends the events directly. After an error it sends no further batch, and says what the broker has.
func (e *Events) Publish(ctx context.Context, t transport.Transport, opts ...bus.Option) error {
	b, err := bus.New(t, opts...)
	if err != nil {
		return err
	}
	return e.eachBatch(func(topic *event.Topic, first int, batch []event.Event) error {
		err := b.Publish(ctx, topic, batch...)
		if err == nil {
			return nil
		}
		accepted := first + slices.Min(slices.Collect(maps.Keys(transport.Failed(err, len(batch)))))
		return fmt.Errorf("the first %d of %d events were published; those from line %d to line %d may be, and later ones are not: %w",
			accepted, len(e.all), e.all[accepted].line, e.all[first+len(batch)-1].line, err)
	})
}

// Record records all events in one transaction.
func (e *Events) Record(ctx context.Context, box *outbox.Outbox) error {
	return box.InTx(ctx, func(tx *sql.Tx) error {
		return e.eachBatch(func(topic *event.Topic, _ int, batch []event.Event) error {
			if err := box.Record(ctx, tx, topic, batch...); err != nil {
				return fmt.Errorf("nothing was recorded: %w", err)
			}
			return nil
		})
	})
}

// eachBatch calls send with the index of a batch's first event.
func (e *Events) eachBatch(send func(topic *event.Topic, first int, batch []event.Event) error) error {
	topic, err := e.topic()
	for first := 0; err == nil && first < len(e.all); {
		var batch []event.Event
		for size := 0; first+len(batch) < len(e.all) && len(batch) < batchEvents && size < batchBytes; {
			next := e.all[first+len(batch)]
			batch, size = append(batch, next.event()), size+len(next.payload)
		}
		err = send(topic, first, batch)
		first += len(batch)
	}
	return err
}

func (e *Events) topic() (*event.Topic, error) {
	topic, err := event.TryTopic(e.form.Topic, raw{form: e.form}.event())
	if err != nil {
		return nil, err
	}
	return topic.WithCodec(verbatim{}), nil
}

// raw is an event whose payload is encoded already.
type raw struct {
	form    *Form
	line    int
	key, id string
	version uint64
	payload []byte
}

func (e raw) EventType() string     { return e.form.Type }
func (e raw) PartitionKey() string  { return e.key }
func (e raw) EventID() string       { return e.id }
func (e raw) SchemaVersion() string { return e.form.SchemaVersion }

func (e raw) event() event.Event {
	if e.form.Version != "" {
		return versioned{e}
	}
	return e
}

type versioned struct{ raw }

func (e versioned) AggregateVersion() uint64 { return e.version }

// verbatim is the codec of [raw].
type verbatim struct{ event.JSON }

func (verbatim) Marshal(v any) ([]byte, error) {
	if e, ok := v.(versioned); ok {
		return e.payload, nil
	}
	e, _ := v.(raw) // the topic has no other type
	return e.payload, nil
}

// discarding has the limits of a transport, and drops all messages.
type discarding struct{ transport.Transport }

func (d discarding) Publisher() message.Publisher            { return d }
func (discarding) Publish(string, ...*message.Message) error { return nil }
func (discarding) Close() error                              { return nil }

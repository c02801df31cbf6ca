// Package publish turns JSON into events for `seambus publish`. It builds no envelope: its events go
// through Record and Publish like those of a program, so they have the same form.
//
//	read.go     splits the input into payloads
//	form.go     gives a payload its key, id and version, and checks it against a contract
//	spool.go    stores the validated events, in a temporary file if they are large
//	publish.go  checks the events against the transport, and sends them
package publish

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// A batch ends with the event that reaches one of these limits.
const (
	batchEvents = 2000
	batchBytes  = 4 << 20
)

// Events are the validated events of one input, in their order.
type Events struct {
	form  *Form
	spool spool
}

// Len returns the number of events.
func (e *Events) Len() int { return e.spool.count }

// Close removes the temporary file, if there is one.
func (e *Events) Close() error { return e.spool.close() }

// Check returns an error that lists the lines that a bus with these options would reject on t. It sends nothing.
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
	err = e.spool.each(e.form, func(one raw) error {
		bad.add(one.line, b.Publish(ctx, topic, one.event()))
		return ctx.Err()
	})
	return cmp.Or(err, bad.err())
}

// Publish sends the events directly to the broker. It stops at the first batch that fails, and its
// error says which events were published.
//
// No outbox contains these events, so package verify must not mistake them for a loss. It recognizes
// the IDs that Publish generates. IDs from [Form] are passed to audit before their batch is sent.
func (e *Events) Publish(ctx context.Context, t transport.Transport, audit func(ids []string), opts ...bus.Option) error {
	b, err := bus.New(t, opts...)
	if err != nil {
		return err
	}
	return e.eachBatch(func(topic *event.Topic, sent int, batch []raw) error {
		var chosen []string
		for i := range batch {
			if batch[i].id == "" {
				batch[i].id = eventid.NewDirect()
			} else {
				chosen = append(chosen, batch[i].id)
			}
		}
		if chosen != nil {
			audit(chosen)
		}
		err := b.Publish(ctx, topic, eventsOf(batch)...)
		if err == nil {
			return nil
		}
		accepted := slices.Min(slices.Collect(maps.Keys(transport.Failed(err, len(batch)))))
		return fmt.Errorf("the first %d of %d events were published, those on lines %d to %d may have been, and later ones were not: %w",
			sent+accepted, e.Len(), batch[accepted].line, batch[len(batch)-1].line, err)
	})
}

// Record records all events in one transaction.
func (e *Events) Record(ctx context.Context, box *outbox.Outbox) error {
	return box.InTx(ctx, func(tx *sql.Tx) error {
		err := e.eachBatch(func(topic *event.Topic, _ int, batch []raw) error {
			return box.Record(ctx, tx, topic, eventsOf(batch)...)
		})
		if err != nil {
			return fmt.Errorf("nothing was recorded: %w", err)
		}
		return nil
	})
}

// eachBatch calls send for each batch, with the number of events before it.
func (e *Events) eachBatch(send func(topic *event.Topic, sent int, batch []raw) error) error {
	topic, err := e.topic()
	if err != nil {
		return err
	}
	var batch []raw
	var sent, size int
	return e.spool.each(e.form, func(one raw) error {
		batch, size = append(batch, one), size+len(one.payload)
		if len(batch) < batchEvents && size < batchBytes && sent+len(batch) < e.Len() {
			return nil
		}
		err := send(topic, sent, batch)
		batch, sent, size = nil, sent+len(batch), 0
		return err
	})
}

func eventsOf(batch []raw) []event.Event {
	events := make([]event.Event, len(batch))
	for i := range batch {
		events[i] = batch[i].event()
	}
	return events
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

// verbatim is the codec of [raw]. It does not embed [event.JSON], because the fields of raw are not
// those of the payload.
type verbatim struct{}

func (verbatim) ContentType() string                { return event.JSON{}.ContentType() }
func (verbatim) Unmarshal(data []byte, v any) error { return event.JSON{}.Unmarshal(data, v) }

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

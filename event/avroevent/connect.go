package avroevent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/private"
)

// Producer connects topic to the schema registry in the config file, and returns a copy with which
// the service can record, publish and handle events. It registers the schema of each event type,
// and returns an error if the registry rejects one, for example because it is incompatible with
// an earlier version. After that, recording events does not need the registry.
//
// If the registry is down, Producer logs a warning and succeeds. Record then tries to register the
// schema, and returns an [event.Unavailable] error until it can.
//
// opts are applied after the config file's settings, for example to add a client certificate. In
// the test kit, Producer uses an in-memory registry that accepts every schema.
func Producer(ctx context.Context, stack *config.Stack, topic *event.Topic, opts ...sr.ClientOpt) (*event.Topic, error) {
	return connect(ctx, stack, topic, true, opts)
}

// Consumer is like [Producer] for a service that only handles the topic's events. It registers
// nothing, so the event types may omit fields that the service does not need. It returns an error
// if a type cannot read the latest registered version of its schema.
//
// If the registry is down, Consumer logs a warning and succeeds. Events whose schema is not yet
// cached wait until the registry is back.
func Consumer(ctx context.Context, stack *config.Stack, topic *event.Topic, opts ...sr.ClientOpt) (*event.Topic, error) {
	return connect(ctx, stack, topic, false, opts)
}

func connect(ctx context.Context, stack *config.Stack, topic *event.Topic, produces bool, opts []sr.ClientOpt) (*event.Topic, error) {
	if stack == nil || topic == nil {
		return nil, errors.New("avroevent: the stack or the topic is nil")
	}
	c, err := newCodec(stack, topic, produces, opts)
	if err == nil {
		check := c.checkReaders
		if produces {
			check = c.registerAll
		}
		if err = check(ctx); isOutage(err) && ctx.Err() == nil {
			stack.Logger().WarnContext(ctx, "the schema registry is unreachable, so the topic's Avro schemas were not checked", "topic", topic.Name(), "error", err)
			err = nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("avroevent: topic %q: %w", topic.Name(), err)
	}
	return topic.WithCodec(c), nil
}

func newCodec(stack *config.Stack, topic *event.Topic, produces bool, opts []sr.ClientOpt) (*codec, error) {
	settings, inKit := private.Of(stack).SchemaRegistry(stack)
	if settings == nil || !slices.Contains(settings.Topics, topic.Name()) {
		return nil, errors.New("the config file does not list it: add it to schema_registry.topics")
	}
	types, err := typesOf(topic, cmp.Or(settings.Subject, "{topic}-value"))
	if err != nil {
		return nil, err
	}
	c := &codec{types: types, produces: produces, registry: &registry{client: memoryClient{}}}
	if inKit {
		return c, nil
	}
	all := []sr.ClientOpt{sr.URLs(settings.URL)}
	if settings.User != "" {
		all = append(all, sr.BasicAuth(settings.User, settings.Password.Reveal()))
	}
	c.registry.readOnly = settings.Register != nil && !*settings.Register
	c.registry.client, err = sr.NewClient(append(all, opts...)...)
	return c, err
}

// registerAll gets the ID of each current schema. Schemas of old types are registered only if the
// service records such an event.
func (c *codec) registerAll(ctx context.Context) error {
	bySubject := make(map[string]*eventType)
	current := slices.DeleteFunc(slices.Clone(c.types), func(t *eventType) bool { return t.old })
	for _, t := range current {
		if other := bySubject[t.subject]; other != nil {
			return fmt.Errorf("%s and %s would share the subject %q: set schema_registry.subject to \"{topic}-{record}\"", other.goType, t.goType, t.subject)
		}
		bySubject[t.subject] = t
	}
	for _, t := range current {
		if _, err := c.idOf(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// checkReaders checks that each current type can read the latest registered version of its record.
func (c *codec) checkReaders(ctx context.Context) error {
	var subjects []string
	for _, t := range c.types {
		if !t.old && !slices.Contains(subjects, t.subject) {
			subjects = append(subjects, t.subject)
		}
	}
	for _, subject := range subjects {
		records, err := c.registry.recordsOf(ctx, subject)
		if err != nil {
			return err
		}
		if err := c.checkRecords(subject, records); err != nil {
			return err
		}
	}
	return nil
}

// checkRecords takes a subject's records, newest first. A subject can contain records that the
// service does not handle, but at least one must be known.
func (c *codec) checkRecords(subject string, records []record) error {
	checked := make(map[*eventType]bool)
	var names []string
	for _, r := range records {
		names = append(names, r.fullName)
		t := c.typeFor(r)
		if t == nil || checked[t] {
			continue
		}
		checked[t] = true
		if err := avro.CheckCompatibility(r.schema, t.schema); err != nil {
			return fmt.Errorf("%s cannot read the latest schema of subject %q: %w: correct its AvroSchema, or give new fields a default", t.goType, subject, err)
		}
	}
	if len(records) > 0 && len(checked) == 0 {
		slices.Sort(names)
		return fmt.Errorf("subject %q has only the records %s: use one of these names in AvroSchema, or add it to the schema's aliases",
			subject, strings.Join(slices.Compact(names), ", "))
	}
	return nil
}

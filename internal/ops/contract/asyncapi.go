package contract

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/seambus/seambus/bus/wiring"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

// Service is the input of [AsyncAPI].
type Service struct {
	// Wiring is the result of Bus.Describe, Stack.Describe or Config.Describe.
	Wiring wiring.Bus
	// Contracts holds the contracts of the service's topics, by topic name. Get them from [Of] or
	// [ReadFiles].
	Contracts map[string]*Contract
	// Publishes names the topics that the service publishes to, because the wiring does not show
	// them. Default: all topics in Contracts that the service does not subscribe to.
	Publishes []string
	// Title and Version appear in the document. Default: the service's name and "1".
	Title, Version string
}

type object = map[string]any

// AsyncAPI returns an AsyncAPI 3.0 document for s as indented JSON. The document has a channel for
// each topic, an operation for each subscription and each published topic, and messages with the
// schemas of payloads and headers. A topic without a contract is an error.
func AsyncAPI(s Service) ([]byte, error) {
	d := document{service: s, channels: object{}, operations: object{}, messages: object{}}
	publishes := s.Publishes
	for _, sub := range s.Wiring.Subscriptions {
		if err := d.receive(sub); err != nil {
			return nil, err
		}
	}
	if publishes == nil {
		for _, topic := range slices.Sorted(maps.Keys(s.Contracts)) {
			if d.channels[topic] == nil {
				publishes = append(publishes, topic)
			}
		}
	}
	for _, topic := range publishes {
		if err := d.send(topic); err != nil {
			return nil, err
		}
	}
	return json.MarshalIndent(object{
		"asyncapi":           "3.0.0",
		"info":               object{"title": cmp.Or(s.Title, s.Wiring.Service, "seambus service"), "version": cmp.Or(s.Version, "1")},
		"defaultContentType": "application/json",
		"channels":           d.channels,
		"operations":         d.operations,
		"components":         object{"messages": d.messages},
	}, "", "  ")
}

type document struct {
	service                        Service
	channels, operations, messages object
}

func (d *document) receive(sub wiring.Subscription) error {
	refs, err := d.channel(sub.Topic, sub.Handled)
	if err != nil {
		return err
	}
	operation := object{"action": "receive", "channel": ref("channels", sub.Topic), "messages": refs}
	switch cmp.Or(sub.Transport, d.service.Wiring.Transport) {
	case "kafka":
		group := onBroker(d.service.Wiring.GroupNames, sub.Topic, sub.Group)
		operation["bindings"] = object{"kafka": object{"groupId": object{"type": "string", "enum": []string{group}}}}
	case "sqs":
		queue, notifications, _ := strings.Cut(strings.TrimPrefix(sub.Queue, "queue "), " behind SNS topic ")
		operation["bindings"] = object{"sqs": object{"queues": []object{{"name": queue, "fifoQueue": true}}}}
		if queue != "" {
			d.channels[sub.Topic].(object)["address"] = cmp.Or(notifications, queue)
		}
		if notifications != "" {
			d.channels[sub.Topic].(object)["bindings"] = object{"sns": object{"name": notifications, "ordering": object{"type": "FIFO"}}}
		}
	}
	d.operations["receive-"+sub.Topic+"-"+sub.Group] = operation
	return nil
}

func (d *document) send(topic string) error {
	refs, err := d.channel(topic, nil)
	if err != nil {
		return err
	}
	d.operations["send-"+topic] = object{"action": "send", "channel": ref("channels", topic), "messages": refs}
	return nil
}

// channel adds the channel of a topic unless it exists. It returns references to the messages whose
// types are in only, or to all messages if only is empty.
func (d *document) channel(topic string, only []string) ([]object, error) {
	c := d.service.Contracts[topic]
	if c == nil {
		return nil, fmt.Errorf("contract: no contract for topic %q: create one with bustest.Contract", topic)
	}
	messages := object{}
	refs := []object{}
	for _, wire := range slices.Sorted(maps.Keys(c.Types)) {
		id := identifier(wire)
		messages[id] = ref("components/messages", topic+"."+id)
		d.messages[topic+"."+id] = message(wire, c.Types[wire], "#/components/messages/"+topic+"."+id+"/payload/schema")
		if len(only) == 0 || slices.Contains(only, wire) {
			refs = append(refs, ref("channels/"+topic+"/messages", id))
		}
	}
	if d.channels[topic] == nil {
		d.channels[topic] = object{"address": onBroker(d.service.Wiring.TopicNames, topic, topic), "messages": messages}
	}
	return refs, nil
}

// onBroker returns the broker's name for a topic, or for one of its groups.
func onBroker(names map[string]string, topic, name string) string {
	return strings.Replace(cmp.Or(names[topic+"/"+name], names[topic], names["*/"+name], names["*"], "*"), "*", name, 1)
}

// message describes the events of a wire name. pointer is the place of their schema in the document.
func message(wire string, t Type, pointer string) object {
	text := object{"type": "string"}
	headers := object{
		event.MetaSpecVersion: object{"type": "string", "const": "1.0"}, event.MetaID: text, header.Source: text,
		header.Type: object{"type": "string", "const": wire}, header.Time: object{"type": "string", "format": "date-time"},
		header.CorrelationID: text, header.CausationID: text,
	}
	if t.Key != "" {
		headers[event.MetaPartitionKey] = object{"type": "string", "description": "Events with the same key are delivered in order. Format: " + t.Key}
	}
	if t.SchemaVersion != "" {
		headers[header.SchemaVersion] = object{"type": "string", "const": t.SchemaVersion}
	}
	return object{
		"name": wire, "contentType": mediaType(t), "payload": payload(t, pointer),
		"headers":       object{"type": "object", "properties": headers, "required": []string{event.MetaID, header.Type}},
		"correlationId": object{"location": "$message.header#/" + header.CorrelationID},
	}
}

// payload declares the schema as JSON Schema draft-07. Without this declaration, AsyncAPI would
// read it in its own schema dialect.
func payload(t Type, pointer string) object {
	schema := t.Schema
	if schema == nil {
		schema = &jsonschema.Schema{ContentMediaType: t.ContentType}
	}
	return object{"schemaFormat": "application/schema+json;version=draft-07", "schema": moved(schema.CloneSchemas(), pointer)}
}

// moved changes the references in s to begin at pointer, because AsyncAPI resolves them from
// the root of the document.
func moved(s *jsonschema.Schema, pointer string) *jsonschema.Schema {
	if place, ok := strings.CutPrefix(s.Ref, "#"); ok {
		s.Ref = pointer + place
	}
	for _, child := range children(s) {
		moved(child, pointer)
	}
	return s
}

func ref(place, id string) object { return object{"$ref": "#/" + place + "/" + id} }

var notAllowedInIdentifier = regexp.MustCompile(`[^A-Za-z0-9._-]`)

// identifier replaces the characters of a wire name that AsyncAPI does not allow in identifiers.
func identifier(wire string) string { return notAllowedInIdentifier.ReplaceAllString(wire, "_") }

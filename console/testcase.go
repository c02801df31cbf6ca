package console

import (
	"cmp"
	"go/format"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"unicode"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/outbox"
)

// testCase is a Go test that delivers an event to the handlers of a service, with bustest.
type testCase struct {
	Topic string
	Group string // empty if the event comes from an outbox
	*message.Message
}

// code is the test's file. Text from the event appears only as Go literals.
var code = template.Must(template.New("test case").Funcs(template.FuncMap{"text": literal}).Parse(`package events_test

import (
	"testing"
	"testing/synctest"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus/bustest"
)

func {{.Name}}(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		// Register your handler here: bus.Handle(k.Bus(), topic, group, handler)
		k.Start()
		msg := message.NewMessage({{text .UUID}}, []byte({{text .Data}}))
		msg.Metadata = message.Metadata{
		{{- range .Names}}
			{{text .}}: {{text ($.Metadata.Get .)}},
		{{- end}}
		}
		if err := k.Transport().Publisher().Publish({{text .Topic}}, msg); err != nil {
			t.Fatal(err)
		}
		k.Settle()
		k.Handled().Topic({{text .Topic}}){{if .Group}}.Group({{text .Group}}){{end}}.Want(1)
	})
}
`))

// String returns the test's code.
func (c testCase) String() string {
	var b strings.Builder
	if err := code.Execute(&b, c); err != nil {
		return err.Error() // impossible: the template reads only fields that exist
	}
	formatted, err := format.Source([]byte(b.String())) // aligns the headers
	if err != nil {
		return err.Error() // impossible: the text is made of literals
	}
	return string(formatted)
}

// Data returns the payload as text.
func (c testCase) Data() string { return string(c.Payload) }

// Names returns the names of the headers in order.
func (c testCase) Names() []string { return slices.Sorted(maps.Keys(c.Metadata)) }

// Name returns a name for the test, made of the ASCII letters and digits of the event's type.
func (c testCase) Name() string {
	words := strings.FieldsFunc(c.Metadata[header.Type], func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	for i, word := range words {
		words[i] = strings.ToUpper(word[:1]) + word[1:]
	}
	return "Test" + cmp.Or(strings.Join(words, ""), "Event")
}

// literal returns text as a Go literal.
func literal(text string) string {
	if strings.Contains(text, `"`) && strconv.CanBackquote(text) && !strings.ContainsFunc(text, hidden) {
		return "`" + text + "`"
	}
	return strconv.Quote(text)
}

// messageOf returns the message that a relay makes of a row.
func messageOf(r *outbox.Row) *message.Message {
	env := event.Envelope{
		ID: r.ID, Source: r.Source, Type: r.Type, Time: r.Recorded, ContentType: r.ContentType, SchemaVersion: r.SchemaVersion,
		PartitionKey: r.Key, Version: r.Version, HasVersion: r.HasVersion, Subject: cmp.Or(r.Metadata[header.Subject], r.Key),
		CorrelationID: cmp.Or(r.Metadata[header.CorrelationID], r.ID), CausationID: r.Metadata[header.CausationID],
		Metadata: r.Metadata, Data: r.Payload,
	}
	return env.Message()
}

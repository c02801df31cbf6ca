package event_test

import (
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
)

const structured = "application/cloudevents+json; charset=UTF-8"

// read returns the envelope of a message with this metadata and payload.
func read(md message.Metadata, payload string) (*event.Envelope, error) {
	msg := message.NewMessage("m-1", []byte(payload))
	maps.Copy(msg.Metadata, md)
	return event.FromMessage(msg)
}

func TestStructuredCloudEventsAreRead(t *testing.T) {
	t.Parallel()
	const head = `{"specversion":"1.0","id":"a","source":"/k","type":"thing.changed",`
	for name, test := range map[string]struct{ contentType, payload, data, dataType string }{
		"JSON":              {structured, head + `"datacontenttype":"application/json","data":{"n": 2}}`, `{"n": 2}`, "application/json"},
		"no data type":      {structured, head + `"data":[1]}`, `[1]`, ""},
		"a JSON string":     {structured, head + `"data":"x"}`, `"x"`, ""},
		"text":              {structured, head + `"datacontenttype":"text/plain","data":"a\nb"}`, "a\nb", "text/plain"},
		"bytes":             {structured, head + `"datacontenttype":"application/x","data_base64":"AP8="}`, "\x00\xff", "application/x"},
		"a byte-order mark": {structured, "\ufeff" + head + `"data":1}`, `1`, ""},
		"no content type":   {"", head + `"data":1}`, `1`, ""},
		"no data":           {structured, head + `"data":null}`, "null", ""},
	} {
		env, err := read(message.Metadata{header.ContentType: test.contentType, "other": "kept"}, test.payload)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if env.ID != "a" || env.Source != "/k" || env.Type != "thing.changed" || string(env.Data) != test.data ||
			env.ContentType != test.dataType || env.Metadata["other"] != "kept" {
			t.Errorf("%s: got %+v with data %q", name, env, env.Data)
		}
	}
}

func TestExtensionsOfStructuredCloudEventsAreAttributes(t *testing.T) {
	t.Parallel()
	env, err := read(message.Metadata{header.ContentType: structured, event.MetaPartitionKey: "the broker's"},
		`{"specversion":"1.0","id":"a","source":"/k","type":"t","time":"2026-12-21t10:15:00z","partitionkey":"42","aggregateversion":"7",
		"retries":3,"urgent":true,"subject":null,"correlationid":"c"}`)
	if err != nil {
		t.Fatal(err)
	}
	if env.PartitionKey != "42" || env.Version != 7 || !env.HasVersion || env.CorrelationID != "c" || env.Subject != "" ||
		env.Metadata["ce_retries"] != "3" || env.Metadata["ce_urgent"] != "true" ||
		!env.Time.Equal(time.Date(2026, 12, 21, 10, 15, 0, 0, time.UTC)) {
		t.Errorf("got %+v", env)
	}
}

func TestUnreadableStructuredCloudEventsAreContractBreaks(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ contentType, payload, says string }{
		"not JSON":             {structured, "x", "structured mode: invalid character"},
		"empty":                {structured, "", "empty payload"},
		"a batch":              {"application/cloudevents-batch+json", "[]", "cloudevents-batch"},
		"another format":       {"application/cloudevents+avro", "x", "want application/cloudevents+json"},
		"another version":      {structured, `{"specversion":"0.3"}`, `"0.3"`},
		"an attribute of JSON": {structured, `{"subject":{"a":1}}`, `"subject": want a string`},
		"data twice":           {structured, `{"data":1,"data_base64":"AA=="}`, "data and data_base64"},
		"not base64":           {structured, `{"data_base64":"?"}`, "not base64"},
	} {
		_, err := read(message.Metadata{header.ContentType: test.contentType}, test.payload)
		if !errors.Is(err, event.ErrContract) || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: got %v, want a contract break that says %q", name, err, test.says)
		}
	}
}

func notification(t *testing.T, text string, attributes map[string][2]string) string {
	t.Helper()
	all := make(map[string]map[string]string)
	for name, a := range attributes {
		all[name] = map[string]string{"Type": a[0], "Value": a[1]}
	}
	body, err := json.Marshal(map[string]any{
		"Type": "Notification", "MessageId": "n-1", "TopicArn": "arn:aws:sns:us-east-1:000000000000:t.fifo", "Message": text,
		"Timestamp": "2026-12-21T10:15:00.000Z", "MessageAttributes": all,
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

func TestNotificationsOfSNSAreUnwrapped(t *testing.T) {
	t.Parallel()
	for name, payload := range map[string]string{
		"attributes": notification(t, `{"n":2}`, map[string][2]string{
			"ce_type": {"String", "thing.changed"}, "ce_id": {"String", "a"}, "more": {"Binary", "AP8="},
		}),
		"structured mode": notification(t, `{"specversion":"1.0","id":"a","source":"/k","type":"thing.changed","more":"\u0000ÿ","data":{"n":2}}`, nil),
	} {
		env, err := read(nil, payload)
		if err != nil || env.ID != "a" || env.Type != "thing.changed" || string(env.Data) != `{"n":2}` {
			t.Errorf("%s: got %+v, %v", name, env, err)
		}
	}
	env, err := read(nil, notification(t, "x", nil))
	if err != nil || env.ID != "n-1" || env.Type != "" || string(env.Data) != "x" {
		t.Errorf("without attributes: got %+v, %v", env, err)
	}
	_, err = read(nil, notification(t, "-", map[string][2]string{"_seambus_payload": {"Binary", "AA=="}}))
	if !errors.Is(err, event.ErrContract) || !strings.Contains(err.Error(), "raw message delivery") {
		t.Errorf("a packed payload: got %v", err)
	}
}

// The payload of an event with a type may be anything, even text that looks like another envelope.
func TestPayloadsThatLookLikeEnvelopesAreNotUnwrapped(t *testing.T) {
	t.Parallel()
	for _, payload := range []string{notification(t, "x", nil), `{"specversion":"1.0","id":"b","type":"other"}`} {
		env, err := read(message.Metadata{header.Type: "thing.changed", header.ContentType: "application/json"}, payload)
		if err != nil || env.ID != "m-1" || env.Type != "thing.changed" || string(env.Data) != payload {
			t.Errorf("got %+v, %v", env, err)
		}
	}
}

func TestOddAttributesAreRead(t *testing.T) {
	t.Parallel()
	for name, value := range map[string]string{
		header.Time: "", header.Sequence: "", header.AggregateVersion: "", event.MetaSpecVersion: "", event.MetaPartitionKey: "",
	} {
		if _, err := read(message.Metadata{name: value}, ""); err != nil {
			t.Errorf("an empty %s: %v", name, err)
		}
	}
	env, err := read(message.Metadata{header.Time: "2026-12-21t10:15:00.5z"}, "")
	if err != nil || env.Time.Nanosecond() != 500_000_000 {
		t.Errorf("a time in small letters: %v, %v", env, err)
	}
	var v struct{ N int }
	if err := (event.JSON{}).Unmarshal([]byte("\ufeff{\"n\":1}"), &v); err != nil || v.N != 1 {
		t.Errorf("a byte-order mark: %+v, %v", v, err)
	}
}

func TestForeignSequencesAreNotVersions(t *testing.T) {
	t.Parallel()
	for sequence, test := range map[string]struct{ usual, asked bool }{
		"2":                            {false, true},
		"00000000000000000002":         {true, true}, // as the first release wrote it
		"00000000000000000002x":        {false, false},
		"99999999999999999999":         {false, false}, // more than 64 bits
		"2026-12-21T10:15:00Z/shard-1": {false, false},
	} {
		msg := message.NewMessage("m-1", nil)
		msg.Metadata[header.Sequence] = sequence
		env, err := event.FromMessage(msg)
		if err != nil || env.HasVersion != test.usual {
			t.Errorf("%q: got %+v, %v", sequence, env, err)
		}
		env, err = event.WithSequence(msg)
		if test.asked != (err == nil && env.HasVersion && env.Version == 2) || !test.asked && !errors.Is(err, event.ErrContract) {
			t.Errorf("WithSequence of %q: got %+v, %v", sequence, env, err)
		}
	}
}

// The message keeps the key's bytes, and so its partition. PartitionKey is text that a database can
// store.
func TestBinaryKeysAreSentOnUnchanged(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"\x00\x00\x00\x2a", strings.Repeat("k", 300)} {
		env, err := read(message.Metadata{event.MetaPartitionKey: key}, "")
		if err != nil || env.PartitionKey == "" || len(env.PartitionKey) > metadata.MaxKeyBytes {
			t.Errorf("%.20q: got %+v, %v", key, env, err)
			continue
		}
		if got := env.Message().Metadata[event.MetaPartitionKey]; got != key {
			t.Errorf("%.20q is sent as %q", key, got)
		}
	}
}

type reading struct {
	OrderID int64     `json:"orderId"`
	At      time.Time `json:"at"`
	Shade   shade     `json:"shade"`
}

type shade string

func (*shade) UnmarshalText(text []byte) error { return errors.New("shade " + string(text)) }

func (reading) EventType() string    { return "reading" }
func (reading) PartitionKey() string { return "" }

func TestErrorsOfUndecodableEventsQuoteNoValue(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("readings", reading{})
	for payload, says := range map[string]string{
		`{"orderId": 4711.5}`:   "orderId is a JSON number, want int64",
		`{"orderId": "4711"}`:   "orderId is a JSON string, want int64",
		`{"at": "4711-hidden"}`: "time",
		`{"shade": "4711"}`:     "UnmarshalText",
		`{"orderId": 1}4711`:    "invalid character after top-level value",
		`{"orderId": 4711`:      "unexpected end of JSON",
	} {
		_, err := topic.Decode(&event.Envelope{Type: "reading", Data: []byte(payload)})
		if !errors.Is(err, event.ErrContract) || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "4711") || strings.Count(err.Error(), "at byte") > 1 {
			t.Errorf("%s gave %v, want %q", payload, err, says)
		}
		msg := message.NewMessage("m-1", []byte(payload))
		event.Attach(msg, func(msg *message.Message) (*event.Envelope, error) {
			var r struct {
				OrderID int64 `json:"orderId"`
			}
			return &event.Envelope{ID: "e"}, json.Unmarshal(msg.Payload, &r)
		})
		if _, err := event.Of(msg); err != nil && strings.Contains(err.Error(), "4711") {
			t.Errorf("a decoder's error for %s: %v", payload, err)
		}
	}
}

package event_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
)

type split struct {
	Shares  map[string]int               `json:"shares"`
	Teams   map[string][]map[string]*cut `json:"teams"`
	ByID    map[int]int                  `json:"byId"`
	Price   cents                        `json:"price"`
	Checked checkedCut                   `json:"checked"`
	Extra   any                          `json:"extra"`
	Next    *split                       `json:"next"`
}

type cut struct {
	Percent int         `json:"percent"`
	Count   int         `json:"count,string"`
	Exact   json.Number `json:"exact"`
	Since   time.Time   `json:"since"`
	Shade   shade       `json:"shade"`
}

type (
	cents      struct{ byName map[string]int }
	checkedCut cut
)

func (c *cents) UnmarshalJSON(data []byte) error      { return json.Unmarshal(data, &c.byName) }
func (c *checkedCut) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, (*cut)(c)) }

func (split) EventType() string    { return "split" }
func (split) PartitionKey() string { return "" }

// undecodable has payloads, in which all data contains 4711, and what their errors say.
var undecodable = map[string]string{
	`{"shares": {"4711@example.com": "4711"}}`:                                            "shares{} is a JSON string, want int",
	`{"SHARES": {"a": 1, "4711.percent": 4711.5}}`:                                        "shares{} is a JSON number, want int",
	`{"teams": {"4711": [{}, {"4711": {"percent": "4711"}}]}}`:                            "teams{}[]{}.percent is a JSON string, want int",
	`{"teams": {"4711": [{"4711.percent": 4711}]}}`:                                       "teams{}[]{} is a JSON number, want event_test.cut",
	`{"teams": {"4711": [{"4711": {"count": "x4711"}}]}}`:                                 "teams{}[]{}.count",
	`{"teams": {"4711": [{"4711": {"exact": "x4711"}}]}}`:                                 "teams{}[]{}.exact",
	`{"teams": {"4711": [{"4711": {"since": "4711-"}}]}}`:                                 "teams{}[]{}.since: time does not have the layout",
	`{"byId": {"x4711": 1}}`:                                                              "byId is a JSON number, want int",
	`{"price": {"4711": "4711"}}`:                                                         "price is a JSON string, want int",
	`{"checked": {"percent": 4711.5}}`:                                                    "checked.percent is a JSON number, want int",
	`{"extra": {"4711": 4711e999}}`:                                                       "extra is a JSON number, want float64",
	`{"next": {"next": {"shares": {"4711": true}}}}`:                                      "next.next.shares{} is a JSON bool, want int",
	`{"shares": {"\u4711\u4711\ux4711": 1}}`:                                              "invalid ",
	`{"shares": '4711'}`:                                                                  "invalid character looking for beginning of value",
	strings.Repeat(`{"next":`, 40) + `{"shares": {"4711": ""}}` + strings.Repeat("}", 40): "next.next.next",
}

func wantNoData(t *testing.T, payload string, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "471") {
		t.Errorf("%s gave %v, want %q and no data", payload, err, says)
	}
}

func TestDecodeErrorNamesTheFieldAndQuotesNoKey(t *testing.T) {
	t.Parallel()
	for payload, says := range undecodable {
		wantNoData(t, payload, event.JSON{}.Unmarshal([]byte(payload), new(split)), says)
	}
	payload := `{"teams": {"4711": [{"4711": {"percent": "", "shade": "4711"}}]}}` // the later error ends the decoding
	err := event.JSON{}.Unmarshal([]byte(payload), new(split))
	if _, first := errors.AsType[*json.UnmarshalTypeError](err); first {
		wantNoData(t, payload, err, "teams{}[]{}.percent is a JSON string")
	} else {
		wantNoData(t, payload, err, "teams{}[]{}.shade: an UnmarshalJSON or UnmarshalText method returned")
	}
}

// strictJSON is a codec that returns the errors of encoding/json.
type strictJSON struct{ event.JSON }

func (strictJSON) Unmarshal(data []byte, v any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return fmt.Errorf("strict: %w", err)
	}
	return nil
}

func TestErrorOfAnOwnCodecQuotesNoData(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("splits", split{}).WithCodec(strictJSON{})
	check := func(payload, says string) {
		_, err := topic.Decode(&event.Envelope{Type: "split", Data: []byte(payload)})
		wantNoData(t, payload, err, says)
		wantNoData(t, payload, err, "strict: ")
	}
	for payload, says := range undecodable {
		check(payload, says)
	}
	check(`{"4711@example.com": 1}`, "unknown field")
}

func TestErrorOfADecoderQuotesNoData(t *testing.T) {
	t.Parallel()
	refusal := func(payload string, decode func(data []byte, v any) error) error {
		msg := message.NewMessage("m-1", []byte(payload))
		event.Attach(msg, func(msg *message.Message) (*event.Envelope, error) {
			return nil, errors.Join(errors.New("legacy"), json.Unmarshal([]byte("4711.5"), new(int)), decode(msg.Payload, new(split)))
		})
		_, err := event.Of(msg)
		return err
	}
	for payload, says := range undecodable {
		wantNoData(t, payload, refusal(payload, json.Unmarshal), "legacy")
		wantNoData(t, payload, refusal(payload, event.JSON{}.Unmarshal), says)
	}
	wantNoData(t, "an unknown field", refusal(`{"4711": 1}`, strictJSON{}.Unmarshal), "unknown field")
}

type textError struct{ text string }

func (e *textError) Error() string { return e.text }

func TestDecoderThatReturnsANilPointerAsItsErrorBreaksTheContract(t *testing.T) {
	t.Parallel()
	msg := message.NewMessage("m-1", nil)
	event.Attach(msg, func(*message.Message) (*event.Envelope, error) { return nil, (*textError)(nil) })
	if _, err := event.Of(msg); !errors.Is(err, event.ErrContract) {
		t.Errorf("got %v", err)
	}
}

func TestEncodeErrorQuotesNoData(t *testing.T) {
	t.Parallel()
	_, err := event.JSON{}.Marshal(map[string]json.Number{"4711": "x4711"})
	wantNoData(t, "a wrong number", err, "not a number")
	_, err = event.JSON{}.Marshal(map[string]json.RawMessage{"4711": []byte(`"\ux4711"`)})
	wantNoData(t, "wrong JSON", err, "invalid ")
}

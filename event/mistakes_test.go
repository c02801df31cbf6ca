package event_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/private"
)

type numbered struct{ shipped }

func (numbered) SchemaVersion() int { return 2 }

type (
	day     time.Time
	written int
	parsed  int
)

func (written) MarshalText() ([]byte, error) { return []byte("a"), nil }
func (*parsed) UnmarshalText([]byte) error   { return nil }

func TestTypeWithAMistakeIsRefusedWhereItWouldLoseData(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		e              event.Event
		want           string
		sent, received bool
	}{
		{numbered{}, "SchemaVersion of event_test.numbered would be ignored because it is a func() int: make it a func() string", false, false},
		{with[day]{}, `does not arrive whole: field "X"`, false, false},
		{with[error]{}, "cannot decode the interface error", false, false},
		{with[written]{}, "add an UnmarshalText method", true, false},
		{with[map[written]int]{}, "not read as it is written", true, false},
		{with[parsed]{}, "add a MarshalText method", false, true},
		{with[map[parsed]int]{}, "not read as it is written", false, true},
	} {
		topic := event.NewTopic("t", c.e)
		if got := topic.Warnings(); len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("%T has the warnings %q, want %q", c.e, got, c.want)
		}
		for range 2 { // the second result is cached
			if _, err := topic.Encode(t.Context(), c.e); (err == nil) != c.sent || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("Encode(%T) = %v", c.e, err)
			}
			if err := private.Of(topic).CheckReceived(topic, c.e.EventType()); (err == nil) != c.received {
				t.Errorf("CheckReceived(%T) = %v", c.e, err)
			}
		}
	}
	if _, err := event.NewTopic("t", with[day]{}).WithCodec(otherJSON{}).Encode(t.Context(), with[day]{}); err != nil {
		t.Errorf("with another codec: %v", err)
	}
}

type failingCodec struct {
	event.JSON

	err error
}

func (c failingCodec) Unmarshal([]byte, any) error { return c.err }

func TestErrorOfACodecIsAContractBreakUnlessItIsUnavailable(t *testing.T) {
	t.Parallel()
	down := event.Unavailable(errors.New("the registry answers 503"))
	for cause, want := range map[error]bool{down: false, event.RetryAfter(down, time.Minute): false, event.Permanent(down): true, errors.New("no"): true} {
		_, err := event.NewTopic("t", with[int]{}).WithCodec(failingCodec{err: cause}).Decode(&event.Envelope{Type: "e", Data: []byte(`{}`)})
		if !errors.Is(err, cause) || errors.Is(err, event.ErrContract) != want {
			t.Errorf("%v gives %v, of the class %s", cause, err, event.Class(err))
		}
	}
}

package event_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/event"
)

type noted struct{ Key string }

func (noted) EventType() string      { return "noted" }
func (e noted) PartitionKey() string { return e.Key }

var notes = event.NewTopic("notes", noted{})

func TestAnEventHasTheHeadersOfItsContext(t *testing.T) {
	t.Parallel()
	parent := event.WithHeader(event.WithHeader(t.Context(), "tenant", "größte"), "type", `App\Noted`)
	child := event.WithHeader(event.WithHeader(parent, "tenant", ""), "X-Request-Id", "r1")
	for ctx, want := range map[context.Context]string{parent: `map[tenant:größte type:App\Noted]`, child: `map[X-Request-Id:r1 type:App\Noted]`} {
		env, err := notes.Encode(ctx, noted{})
		if err != nil || fmt.Sprint(env.Metadata) != want {
			t.Fatalf("got %v, %v, want %s", env, err, want)
		}
		msg := env.Message()
		event.Attach(msg, nil)
		if got := event.Header(msg.Context(), "type"); got != `App\Noted` {
			t.Errorf("a handler reads %q", got)
		}
		if followUp, err := notes.Encode(msg.Context(), noted{}); err != nil || len(followUp.Metadata) > 0 {
			t.Errorf("a follow-up event has %v, %v, want no headers", followUp, err)
		}
	}
}

func TestBadHeadersAreRefusedAtTheCall(t *testing.T) {
	t.Parallel()
	many := func(n int) context.Context {
		ctx := t.Context()
		for i := range n {
			ctx = event.WithHeader(ctx, fmt.Sprint("h", i), "v") //nolint:fatcontext // that is how headers are added
		}
		return ctx
	}
	one := func(name, value string) context.Context { return event.WithHeader(t.Context(), name, value) }
	for ctx, want := range map[context.Context]string{
		many(16): "", one("h", strings.Repeat("v", 4095)): "", one(strings.Repeat("n", 128), "v"): "", one("center", "v"): "",
		many(17):                             "17 headers",
		one("h", strings.Repeat("v", 4096)):  "4097 bytes",
		one(strings.Repeat("n", 129), "v"):   "not a valid name",
		one("", "v"):                         "not a valid name",
		one("two words", "v"):                "not a valid name",
		one("_watermill_message_uuid", "v"):  "not a valid name",
		one("ce_id", "v"):                    `"ce_id" is reserved`,
		one("Content-Type", "v"):             "reserved",
		one("seambus_generation", "v"):       "reserved",
		one("BCC", "v"):                      "reserved",
		one("tenant", "acme\r\nNats-Rollup"): "control characters",
	} {
		_, err := notes.Encode(ctx, noted{})
		if want == "" && err != nil || want != "" && (!errors.Is(err, event.ErrInvalid) || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

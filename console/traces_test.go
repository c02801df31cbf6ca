package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

func TestTraceIDIsALinkOnlyWithAPattern(t *testing.T) {
	t.Parallel()
	s := newSite(t, console.WithTraceURL("https://traces.example/t/{trace_id}?q={trace_id}"))
	msg := message.NewMessage("e1", nil)
	msg.Metadata.Set(header.TraceParent, "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	must(t, s.Inbox.Put(t.Context(), &event.DeadLetter{
		Message: msg, Topic: "orders", Group: "billing", ID: "e1", Source: "shop", Class: event.ClassPermanent, Reason: "no", Attempts: 1, Time: time.Now(),
		History: []event.Failure{{Attempt: 1, Time: time.Now(), Class: event.ClassPermanent, Reason: "no", TraceID: `a/b &"#`}},
	}))
	s.has(s.get(http.StatusOK, "event?id=e1"),
		`href="https://traces.example/t/a%2Fb%20%26%22%23?q=a%2Fb%20%26%22%23"`, `href="https://traces.example/t/4bf92f3577b34da6a3ce929d0e0e4736?`)
	page := newSiteOn(t, s.DB).get(http.StatusOK, "event?id=e1")
	s.has(page, "trace a/b", "trace 4bf92f")
	if strings.Contains(page, "traces.example") {
		t.Errorf("a console without a pattern has a link:\n%s", page)
	}
}

func TestBadTracePatternIsRefusedWithTheRemedy(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]string{
		"javascript:alert('{trace_id}')":               "want an http or https URL",
		"traces.example/{trace_id}":                    "want an http or https URL",
		"https:///{trace_id}":                          "want an http or https URL",
		"https://{trace_id}.example/":                  "with a fixed host",
		"https://traces.example/{id}":                  "put {trace_id} where",
		"https://ann:secret@traces.example/{trace_id}": "remove the part before the @",
		"https://ann:secret@{trace_id}/":               "is not a URL: write it like",
	} {
		_, err := console.Handler(t.Context(), nil, console.WithTraceURL(pattern))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q", pattern, err, want)
		}
	}
}

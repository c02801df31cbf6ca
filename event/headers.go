package event

import (
	"context"
	"fmt"
	"maps"

	"github.com/seambus/seambus/internal/events/batchctx"
	"github.com/seambus/seambus/internal/events/header"
)

type headersKey struct{}

// WithHeader returns a copy of ctx. Each event that is recorded or published with it gets the header:
//
//	ctx = event.WithHeader(ctx, "tenant", "acme")
//
// An empty value removes the header. Headers are not encrypted, and the events that a handler records
// do not inherit those of the handled event.
//
// A name begins with a letter, and has letters, digits, '-', '_' and '.'. A value is text without control
// characters. An event may have 16 headers, with 4 KiB together. Seambus and the brokers reserve some names;
// see docs/reference/other-languages.md. If a rule is broken, the call that records or publishes
// returns an error that matches [ErrInvalid].
func WithHeader(ctx context.Context, name, value string) context.Context {
	headers := map[string]string{}
	maps.Copy(headers, headersIn(ctx))
	if headers[name] = value; value == "" {
		delete(headers, name)
	}
	return context.WithValue(ctx, headersKey{}, headers)
}

func headersIn(ctx context.Context) map[string]string {
	headers, _ := ctx.Value(headersKey{}).(map[string]string)
	return headers
}

// addHeaders gives e the headers of [WithHeader].
func (e *Envelope) addHeaders(ctx context.Context) error {
	headers := headersIn(ctx)
	if len(headers) == 0 {
		return nil
	}
	if err := header.CheckOwn(headers); err != nil {
		return fmt.Errorf("%w: %w", err, ErrInvalid)
	}
	for name := range e.Metadata {
		if headers[name] != "" {
			return fmt.Errorf("header %q is set by the topic's WithCQRS: use another name: %w", name, ErrInvalid)
		}
	}
	all := maps.Clone(headers)
	maps.Copy(all, e.Metadata)
	e.Metadata = all
	return nil
}

// Header returns a header of the event that the handler with this ctx is handling. The name's case counts.
// It returns "" if the event has no such header, and outside a handler.
//
// Header panics with the context of a whole batch, whose events may have different headers. The bus
// treats the panic as a failed attempt. bus.Each and bus.Contexts give each event its own context.
func Header(ctx context.Context, name string) string {
	p, ok := ctx.Value(envelopeKey{}).(*parsed)
	switch {
	case !ok && batchctx.In(ctx): // an empty value would look like a missing header, and be stored
		panic("event: a batch has no Header: pass the context of one event, from bus.Each or bus.Contexts")
	case !ok || p.env == nil:
		return ""
	case p.env.Metadata != nil:
		return p.env.Metadata[name]
	default: // a decoder need not copy the headers
		return p.msg.Metadata[name]
	}
}

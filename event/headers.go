package event

import (
	"context"
	"fmt"
	"maps"

	"github.com/seambus/seambus/internal/events/batchctx"
	"github.com/seambus/seambus/internal/events/header"
)

type headersKey struct{}

// WithHeader returns a copy of ctx that adds a header to every event recorded or published with it:
//
//	ctx = event.WithHeader(ctx, "tenant", "acme")
//
// An empty value removes the header. Headers are not encrypted. Events recorded in a handler inherit
// only the headers listed in the propagate_headers setting, and WithHeader overrides those.
//
// A name must start with a letter and contain only letters, digits, '-', '_' and '.'. A value must
// be text without control characters. An event can have up to 16 headers, totaling at most 4 KiB.
// Seambus and the brokers reserve some names; see docs/reference/other-languages.md. If a header is
// invalid, recording or publishing returns an error that matches [ErrInvalid].
func WithHeader(ctx context.Context, name, value string) context.Context {
	headers := map[string]string{}
	maps.Copy(headers, headersIn(ctx))
	headers[name] = value // an empty value is kept, because it also suppresses an inherited header
	return context.WithValue(ctx, headersKey{}, headers)
}

func headersIn(ctx context.Context) map[string]string {
	headers, _ := ctx.Value(headersKey{}).(map[string]string)
	return headers
}

// addHeaders sets the headers of [WithHeader] and the inherited ones on e.
func (e *Envelope) addHeaders(ctx context.Context) error {
	headers, err := e.inherit(ctx, headersIn(ctx))
	if err != nil || len(headers) == 0 {
		return err
	}
	headers = maps.Clone(headers)
	maps.DeleteFunc(headers, func(_, value string) bool { return value == "" })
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
	maps.Copy(headers, e.Metadata)
	e.Metadata = headers
	return nil
}

// Header returns a header of the event being handled. Names are case-sensitive. It returns "" if
// the event has no such header, or outside a handler.
//
// Header panics if ctx belongs to a whole batch, whose events may have different headers, and the
// bus treats the panic as a failed attempt. Use bus.Each or bus.Contexts to get a context per
// event.
func Header(ctx context.Context, name string) string {
	p, ok := ctx.Value(envelopeKey{}).(*parsed)
	switch {
	case !ok && batchctx.In(ctx): // an empty value would look like a missing header, and be stored
		panic("event: a batch has no Header: pass the context of one event, from bus.Each or bus.Contexts")
	case !ok:
		return ""
	}
	return p.header(name)
}

func (p *parsed) header(name string) string {
	switch {
	case p.env == nil:
		return ""
	case p.env.Metadata != nil:
		return p.env.Metadata[name]
	default: // a decoder need not copy the headers
		return p.msg.Metadata[name]
	}
}

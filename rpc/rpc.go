// Package rpc implements request/reply over a bus. A caller sends a typed request and waits for a
// typed reply or the responder's error. The responder is an ordinary handler, so its reply commits
// together with its work.
//
// Both sides share the declaration of a [Method]:
//
//	var GetQuote = rpc.NewMethod[QuoteWanted, Quote](
//		event.NewTopic("quotes", QuoteWanted{}),
//		event.NewTopic("quote-replies", Quote{}, rpc.Error{}))
//
// The responder calls [Method.Handle], and the caller [Method.Client]. See
// docs/guide/request-reply.md for the setup, and for what happens when a replica is killed.
//
// A reply travels through the responder's outbox and the caller's watcher (client.go and
// responder.go). On Kafka and NATS, a second copy bypasses both databases (direct.go).
package rpc

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/seambus/seambus/event"
)

const (
	// idHeader correlates a reply with its call.
	idHeader = "rpc-id"
	// deadlineHeader contains the caller's deadline in RFC 3339 format.
	deadlineHeader = "rpc-deadline"
)

// Method pairs a request type Q with its reply type R and their topics. It is immutable and safe
// for concurrent use.
type Method[Q, R event.Event] struct {
	requests, replies *event.Topic
	name              string // the wire name of Q
}

// NewMethod declares a method. requests must list Q, and replies must list R and [Error]. Several
// methods may share the same two topics.
//
// NewMethod panics if a type is not listed, or if Q or R has an EventID or AggregateVersion method.
// The inbox skips duplicate and stale events, so such a request could remain unanswered. Put an
// idempotency key into a field of the request instead.
func NewMethod[Q, R event.Event](requests, replies *event.Topic) *Method[Q, R] {
	if requests == nil || replies == nil || requests.Name() == replies.Name() {
		panic(errors.New("rpc: a method needs two different topics, one for requests and one for replies"))
	}
	if err := errors.Join(checkType[Q](requests), checkType[R](replies), checkType[Error](replies)); err != nil {
		panic(fmt.Errorf("rpc: %w", err))
	}
	name, _ := requests.TypeName(reflect.TypeFor[Q]())
	return &Method[Q, R]{requests: requests, replies: replies, name: name}
}

func checkType[E event.Event](topic *event.Topic) error {
	rt := reflect.TypeFor[E]()
	if _, listed := topic.TypeName(rt); !listed {
		return fmt.Errorf("topic %q does not list %s: pass a value of it to event.NewTopic", topic.Name(), rt)
	}
	if rt.Implements(reflect.TypeFor[event.Identified]()) || rt.Implements(reflect.TypeFor[event.Versioned]()) {
		return fmt.Errorf("%s has an EventID or AggregateVersion method, so it could be skipped as a duplicate or as stale: remove the method", rt)
	}
	return nil
}

// Codes that this package assigns to an [Error].
const (
	// CodeFailed means that the responder returned an error that is not an [Error].
	CodeFailed = "failed"
	// CodeExpired means that the request's deadline had passed on the responder's clock.
	CodeExpired = "expired"
)

// Error is the reply to a request that failed. None of the responder's work was committed. Return
// an Error from a responder to give the caller a code that it can test:
//
//	var ErrNoRoute = rpc.Error{Code: "no_route", Message: "we do not deliver there"}
//
// [errors.Is] compares only the codes. An Error with [CodeExpired] also matches
// [context.DeadlineExceeded].
type Error struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// EventType returns "seambus.rpc.error".
func (Error) EventType() string { return "seambus.rpc.error" }

// PartitionKey returns "", because replies need no ordering.
func (Error) PartitionKey() string { return "" }

func (e Error) Error() string {
	if e.Message == "" {
		return e.Code
	}
	return e.Code + ": " + e.Message
}

// Is reports whether target is an Error with the same code, or matches an expired request.
func (e Error) Is(target error) bool {
	other, ok := target.(Error)
	return ok && other.Code == e.Code || e.Code == CodeExpired && target == context.DeadlineExceeded
}

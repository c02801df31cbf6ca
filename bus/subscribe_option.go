package bus

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/flow/outage"
	"github.com/seambus/seambus/internal/nilcheck"
	"github.com/seambus/seambus/middleware"
)

// WithInbox handles each event inside a transaction of in. The inbox drops duplicates, and keeps
// stale events and dead letters. Without an inbox, handled ids are kept in memory, and dead
// letters are published to the topic "<topic>_<group>_dead".
func WithInbox(in *inbox.Inbox) SharedOption {
	return sharedOption{"bus.WithInbox", in, func(s *shared) error {
		if in == nil {
			return nilcheck.ErrInbox
		}
		s.Inbox = in
		return nil
	}}
}

// WithDeadLetters writes dead letters to store. The default is the inbox or, without one, a topic:
// see [WithInbox].
func WithDeadLetters(store event.DeadLetters) SharedOption {
	return sharedOption{"bus.WithDeadLetters", store, func(s *shared) error {
		if store == nil {
			return errors.New("dead letters: store is nil")
		}
		s.DeadLetters = store
		return nil
	}}
}

// OnDead says what happens to the later events of a key after one of its events became a dead
// letter.
type OnDead int

const (
	// PassKey handles the later events of the key. If the dead letter is redriven, it is handled
	// after them. The inbox refuses a redrive that would overwrite newer data with older data.
	PassKey OnDead = iota
	// HoldKey stores the later events of the key in the inbox's database until an operator redrives
	// or discards the dead letter. Then they are handled in their order. Other keys continue. If
	// the dead letter has no key, no other event waits.
	HoldKey
)

// WithOnDead sets what happens to the later events of a key after one of its events became a dead
// letter. [HoldKey] needs [WithInbox], which then keeps the dead letters.
//
// By default a dead letter blocks its key as with HoldKey, unless it is the event of a schedule. A higher
// aggregate version waits too, so use [PassKey] if each event contains the whole state of its key. The
// default is PassKey without an inbox, with [WithAnyOrder], and if dead letters go to another store.
//
// All processes of a group must use the same setting.
func WithOnDead(p OnDead) SharedOption {
	return sharedOption{"bus.WithOnDead", p, func(s *shared) error {
		if p != PassKey && p != HoldKey {
			return fmt.Errorf("on dead is %d, want bus.PassKey or bus.HoldKey", p)
		}
		s.Holds, s.Passes = p == HoldKey, p == PassKey
		return nil
	}}
}

// WithKeepStale sets whether the inbox keeps stale events for an operator. An event is stale if the
// group has handled a later version of its key; it does not reach the handler. The default is true.
// Use false if the handlers need only the newest state of each key: the inbox then stores only the
// event's id. Without [WithInbox] no event is stale.
func WithKeepStale(keep bool) SharedOption {
	return sharedOption{"bus.WithKeepStale", keep, func(s *shared) error {
		s.DropStale = !keep
		return nil
	}}
}

// WithDurableAttempts counts attempts in the inbox's database before each handler call, so the
// count survives a restart. It needs [WithInbox] and costs two more commits and one more query per
// event. By default attempts are counted in memory, and the inbox counts only crashes: an event that
// kills the process becomes a dead letter in both cases.
//
// With this option a crash counts as an attempt for every running event. If two attempts of an
// event in a row end in a crash, the event is handled only while no other such event is, so that the
// next crash costs only its cause an attempt. New events do not wait meanwhile. So other events can
// cost an event two attempts: set at least three, and more if its handler may also fail.
//
// Copies of an event that are delivered at the same time share its count, so each copy may cost
// one attempt.
func WithDurableAttempts() SharedOption {
	return sharedOption{"bus.WithDurableAttempts", true, func(s *shared) error {
		s.Durable = true
		return nil
	}}
}

// WithRetry sets the number of attempts, and the exponential backoff between them. Zero fields keep
// their defaults: see [middleware.RetryPolicy]. An outage costs no attempts, unless MaxAttempts is 1; see
// [WithOutageWait].
func WithRetry(p middleware.RetryPolicy) SharedOption {
	return sharedOption{"bus.WithRetry", p, func(s *shared) error {
		s.Retry = p
		return nil
	}}
}

// WithOutageWait lets a subscription wait for up to d while a system that its handlers need is down.
// When events of five keys have failed and none has succeeded, the subscription stops, and tries single
// events at growing intervals. After a success it speeds up gradually. The events stay on the broker
// and use up no attempts. After d their attempts count again.
//
// The default is four hours, or zero if [WithRetry] allows one attempt. With zero, only errors of
// [Unavailable] stop the subscription. Each process notices an outage by itself.
//
// A transport reads only a limited number of events ahead in a partition, and failing keys can
// fill this window. If at most 20 keys fail, their events move into the inbox after about half a
// minute, so that the events behind them are tried. With more keys, or without an inbox, those
// wait.
func WithOutageWait(d time.Duration) SharedOption {
	return numberOption("bus.WithOutageWait", "outage wait", d, 0, func(s *shared) *time.Duration { return &s.OutageWait })
}

// outageLimit returns the value of [WithOutageWait], or its default.
func outageLimit(s *shared) time.Duration {
	switch {
	case s.OutageWait >= 0:
		return s.OutageWait
	case s.Retry.MaxAttempts == 1: // the call is meant to happen once
		return 0
	default:
		return outage.DefaultLimit
	}
}

// WithTimeout bounds one handler call. The default is 30 seconds; zero means no limit. At the
// timeout the handler's context ends. The handler's result still counts. A handler that ignores its
// context is not stopped, and its events wait until it returns; the log and [Bus.Health] report it.
// A database server rolls the inbox's transaction back if it is idle for 10 seconds longer than the
// timeout. Without a timeout, a frozen process keeps its events locked.
//
// A partition moves to another process when that process joins. Its running handlers first get the
// transport's revoke_grace, and first steps of [Call] get the time of [WithDrainTimeout]. A handler is then
// interrupted, and called again there. It is interrupted at once if the partition's lease is lost.
func WithTimeout(d time.Duration) SharedOption {
	return numberOption("bus.WithTimeout", "timeout", d, 0, func(s *shared) *time.Duration { return &s.Timeout })
}

// WithConcurrency sets how many handler calls of a subscription run at once in this process. A batch
// is one call. The default is [transport.DefaultConcurrency]. Events of one key are always handled one
// after the other.
func WithConcurrency(n int) SharedOption {
	return numberOption("bus.WithConcurrency", "concurrency", n, 1, func(s *shared) *int { return &s.Concurrency })
}

// WithRateLimit limits how many events a second a group gives to its handlers. The default is zero,
// which means no limit. Retries count, and so does each event of a batch. Events that reach no handler,
// such as duplicates, do not count. Waiting costs no attempt and is not part of the timeout.
// An attempt of [Call] counts once, also if it repeats only the second step.
//
// All subscriptions of a group that have a limit share it, so they need the same value and the same
// inbox. With [WithInbox] the processes of the group share it too, according to their work. Without an
// inbox each process has the whole limit.
//
// A process that has all the work gets about 90 % of the limit, or more. During a rollout the
// lowest limit applies, and processes without one are not counted. The others take a crashed
// process's share after ten seconds. If the database does not answer for ten seconds, the
// processes continue with a tenth of the limit, which stays reserved for ten minutes; a new
// process waits. Each process runs two statements a second, or two in ten seconds while it is
// idle.
//
// After a quiet time, a process may exceed the limit by one event plus the events of 50 ms. After
// the database has stalled, the excess may be the events of a second, four events, or the batches
// that waited.
func WithRateLimit(perSecond float64) SharedOption {
	return sharedOption{"bus.WithRateLimit", perSecond, func(s *shared) error {
		if perSecond < 0 || math.IsNaN(perSecond) || math.IsInf(perSecond, 0) {
			return fmt.Errorf("rate limit is %v, want a positive number of events per second, or 0 for no limit", perSecond)
		}
		s.RateLimit = perSecond
		return nil
	}}
}

// WithAnyOrder declares that the handlers accept the events of a key in any order. Run then accepts
// a transport that does not keep the order. By default Run refuses such a transport. The key in a
// configuration file is any_order.
func WithAnyOrder() SharedOption {
	return sharedOption{"bus.WithAnyOrder", true, func(s *shared) error {
		s.AnyOrder = true
		return nil
	}}
}

// WithLargestEvent makes Run refuse a transport that cannot send payloads of n bytes. By default
// the size is not checked at the start, and Record refuses the first event that is too large.
func WithLargestEvent(n int) SharedOption {
	return numberOption("bus.WithLargestEvent", "largest event", n, 1, func(s *shared) *int { return &s.Largest })
}

// WithMiddleware wraps handlers in Watermill middleware. Give it to [New] for all handlers, or to
// [Handle] for one subscription. With a configuration file, pass it to config.WithBusOptions.
//
// The first middleware is the outermost. Each runs for every attempt, after the attempt is counted
// and outside the inbox's transaction. An error that it returns counts as the handler's. Only the
// result counts: a call of Ack on the message has no effect. See docs/guide/platform.md for an
// example, and docs/reference/watermill.md for which of Watermill's middleware to keep.
//
// A middleware may skip an event by returning nil without a call of the handler. If an earlier attempt
// has failed or had to wait, the skipped event becomes a dead letter.
//
// An event that follows a failing event of its key into the inbox passes the middleware twice:
// when it is stored, and when it is handled.
func WithMiddleware(m ...message.HandlerMiddleware) SharedOption {
	return sharedOption{"bus.WithMiddleware", m, func(s *shared) error { return more(&s.Middleware, m) }}
}

// WithInnerMiddleware adds Watermill middleware around the handler, inside the inbox transaction
// and the timeout. The first one is the outermost. It does not run for duplicates and stale events.
// An error that it returns rolls the transaction back. The timeout and the transaction are in
// msg.Context(), so derive each new context from it, also for a copy of the message.
func WithInnerMiddleware(m ...message.HandlerMiddleware) SharedOption {
	return sharedOption{"bus.WithInnerMiddleware", m, func(s *shared) error { return more(&s.Inner, m) }}
}

// more appends m to a copy of list, because other subscriptions may use the same list.
func more(list *[]message.HandlerMiddleware, m []message.HandlerMiddleware) error {
	for _, mw := range m {
		if mw == nil {
			return errors.New("middleware is nil")
		}
	}
	*list = slices.Concat(*list, m)
	return nil
}

// WithDecoder reads the envelope of each message with d. Use it for producers that do not send
// CloudEvents. An error of d is a contract break: the message becomes a dead letter.
//
// The decoder finds the message's headers in msg.Metadata. The transport adds the following names
// to the messages of other producers. It leaves out empty values, and never replaces a header.
// Events of Seambus get none of these names.
//
//   - Kafka: kafka_partition, kafka_offset and kafka_timestamp. The record's key is
//     ce_partitionkey, or kafka_key if a header has that name. A repeated header has its last
//     value.
//   - NATS: nats_subject, nats_sequence and nats_timestamp. A repeated header has its first value.
//   - RabbitMQ: amqp_exchange, amqp_routing_key, amqp_type, amqp_message_id, amqp_correlation_id,
//     amqp_content_type, amqp_content_encoding, amqp_reply_to, amqp_expiration, amqp_user_id,
//     amqp_app_id, amqp_priority, amqp_timestamp. In headers, numbers, booleans and times become
//     text, and lists and tables become JSON.
//   - SQS and SNS: MessageId, MessageGroupId, MessageDeduplicationId, SequenceNumber, SenderId,
//     SentTimestamp, AWSTraceHeader. Message attributes count as headers.
//
// Times are in RFC 3339, except SentTimestamp, which has milliseconds since 1970. A decoder cannot
// tell an empty payload from a missing one. For a version in the header ce_sequence, use
// [event.WithSequence].
//
// If a message has no ce_id, the transport sets msg.UUID. It never uses the body, because two
// different messages may be equal.
//
//   - Kafka and NATS use the message's position and time.
//   - A FIFO queue of SQS uses the id that its setting deduplication_ids chooses. Without the setting
//     msg.UUID is empty, so do not build an id from it. A standard queue uses the message id.
//   - RabbitMQ uses the property message_id, or else a random id. A decoder that uses the random id
//     must keep it in the event's id, because the inbox does not recognise a digest of it.
//   - On sql and memory the message has no id, so it becomes a dead letter.
func WithDecoder(d event.Decoder) SubscribeOption {
	return subscribeOption{"bus.WithDecoder", d, func(s *subscription) { s.Decoder = d }}
}

// WithIgnoreUnknown acknowledges events whose type the topic does not list, and tombstones, which
// have neither a type nor a payload. By default such an event is a contract break and becomes a dead letter.
func WithIgnoreUnknown() SubscribeOption {
	return subscribeOption{"bus.WithIgnoreUnknown", true, func(s *subscription) { s.IgnoreUnknown = true }}
}

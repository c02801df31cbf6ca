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

// WithInbox runs each handler in a transaction of in, which provides exactly-once processing in
// that database. The inbox skips duplicates, and stores stale events and dead letters. Without an
// inbox, handled IDs are kept only in memory, and dead letters are published to the topic
// "<topic>_<group>_dead".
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

// OnDead specifies whether a dead letter blocks later events with the same key.
type OnDead int

const (
	// PassKey keeps handling later events with the same key. A redriven dead letter would then be
	// handled out of order and could overwrite newer data, so the inbox refuses the redrive once a
	// later event has been handled. PassKey also releases the keys that earlier dead letters block.
	PassKey OnDead = iota
	// HoldKey stores later events with the same key in the inbox until the dead letter is redriven
	// or discarded, and then handles them in order. Other keys are not affected, and a dead letter
	// without a key blocks nothing.
	HoldKey
)

// WithOnDead sets whether a dead letter blocks later events with the same key. [HoldKey] requires
// [WithInbox], and dead letters must be stored in the inbox.
//
// By default, a dead letter blocks its key as with HoldKey, unless its event came from a schedule.
// Even events with a higher aggregate version wait, so use [PassKey] if each event contains the
// entity's full state. The default is PassKey in three cases: the subscription has no inbox, it
// uses [WithAnyOrder], or it stores its dead letters outside the inbox.
//
// All replicas in a group must use the same setting.
func WithOnDead(p OnDead) SharedOption {
	return sharedOption{"bus.WithOnDead", p, func(s *shared) error {
		if p != PassKey && p != HoldKey {
			return fmt.Errorf("on dead is %d, want bus.PassKey or bus.HoldKey", p)
		}
		s.Holds, s.Passes = p == HoldKey, p == PassKey
		return nil
	}}
}

// WithKeepStale sets whether the inbox stores stale events for an operator to inspect. An event is
// stale if the group has already handled a later version of its key, and it never reaches the
// handler. The default is true. Pass false if your handlers need only the latest state of each key,
// and the inbox will store only the event's ID. Without [WithInbox], no event is considered stale.
func WithKeepStale(keep bool) SharedOption {
	return sharedOption{"bus.WithKeepStale", keep, func(s *shared) error {
		s.DropStale = !keep
		return nil
	}}
}

// WithDurableAttempts counts each attempt in the inbox's database before calling the handler, so
// that the count survives a restart. It requires [WithInbox], and costs two extra commits and one
// extra query per event. By default, attempts are counted in memory and the inbox counts only
// crashes. Either way, an event that keeps crashing the process is eventually dead-lettered.
//
// With this option, a crash counts as an attempt for every event in progress. A harmless event can
// therefore lose two attempts to crashes that another event causes. Set the retry limit to at least
// three, plus the retries that you want for ordinary errors.
//
// After two crashes in a row, an event is a suspect. A process handles only one suspect at a time,
// so that the next crash is not blamed on the others. New events are not delayed.
//
// Duplicates that are delivered concurrently share one count, so each may use up an attempt.
func WithDurableAttempts() SharedOption {
	return sharedOption{"bus.WithDurableAttempts", true, func(s *shared) error {
		s.Durable = true
		return nil
	}}
}

// WithRetry sets the maximum number of attempts and the exponential backoff between them. Zero
// fields use the defaults of [middleware.RetryPolicy]. Failures during an outage do not count
// toward the limit, unless MaxAttempts is 1; see [WithOutageWait].
func WithRetry(p middleware.RetryPolicy) SharedOption {
	return sharedOption{"bus.WithRetry", p, func(s *shared) error {
		s.Retry = p
		return nil
	}}
}

// WithOutageWait sets how long a subscription waits for a dependency to recover before failures
// count toward the retry limit again. It configures a circuit breaker: once events with five
// different keys have failed and none has succeeded, the subscription stops, and probes with single
// events at growing intervals. Meanwhile, events stay on the broker. After a success, it ramps up
// gradually.
//
// The default is four hours, or zero if [WithRetry] allows only one attempt. If d is zero, ordinary
// errors never open the circuit breaker. [Unavailable] errors still open it, and their events wait
// for up to four hours. Each process detects outages independently.
//
// A few failing keys can fill a partition's read-ahead buffer with their events, and the bus then
// cannot read the events of healthy keys. If the subscription has an inbox and at most 20 keys are
// failing, the bus makes room after about 30 seconds by moving the failing keys' events into the
// inbox.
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

// WithTimeout limits the duration of each handler call. The default is 30 seconds, and zero means
// no limit. When the timeout expires, the handler's context is canceled, but the bus still uses the
// result that the handler returns. A handler that ignores its context keeps running and blocks its
// events, which is logged and reported by [Bus.Health]. A database server rolls back the inbox
// transaction once it has been idle for the timeout plus 10 seconds. Without a timeout, a frozen
// process keeps its events locked.
//
// A rebalance can also interrupt a handler. When a partition moves to another process, its running
// handlers have the transport's revoke_grace to finish ([WithDrainTimeout] for the first step of
// [Call]). They are then canceled, and called again in the new process. If the partition's lease is
// lost, they are canceled immediately.
func WithTimeout(d time.Duration) SharedOption {
	return numberOption("bus.WithTimeout", "timeout", d, 0, func(s *shared) *time.Duration { return &s.Timeout })
}

// WithConcurrency sets the maximum number of concurrent handler calls for a subscription in this
// process. A batch counts as one call. The default is [transport.DefaultConcurrency]. Events with
// the same key are always handled one at a time.
func WithConcurrency(n int) SharedOption {
	return numberOption("bus.WithConcurrency", "concurrency", n, 1, func(s *shared) *int { return &s.Concurrency })
}

// WithRateLimit limits how many events per second a group passes to its handlers. The default is
// zero, which means no limit. Retries count toward the rate, as does each event in a batch, but
// events that never reach a handler, such as duplicates, do not. An attempt of [Call] counts once,
// even if it repeats only the second step. Time spent waiting counts toward neither the retry limit
// nor the timeout.
//
// All rate-limited subscriptions in a group share one limit, so they must use the same value and
// the same inbox. With [WithInbox], the group's replicas also share it, according to their load.
// Without an inbox, the limit applies to each replica separately.
//
// The replicas coordinate through the inbox's database. This costs each of them two statements per
// second, or two every ten seconds while idle.
//
//   - If one replica has all the load, it receives at least about 90% of the limit.
//   - During a rollout, the lowest limit applies. Replicas without a limit are not counted.
//   - A crashed replica's share is redistributed after ten seconds.
//   - If the database is unresponsive for ten seconds, the running replicas slow down to a combined
//     10% of the limit, and new replicas wait. The rate can be lower still if a replica has crashed
//     in the last ten minutes.
//
// Short bursts can exceed the limit. After an idle period, a replica may handle a burst of one
// event plus 5% of the per-second limit, which is 6 events at a limit of 100. After a database
// stall, the events that were waiting for the database reach the handler together. This burst is at
// most one second's worth of events, or four events at very low rates. That bound does not apply to
// a batch handler, whose burst consists of all the batches that were waiting.
func WithRateLimit(perSecond float64) SharedOption {
	return sharedOption{"bus.WithRateLimit", perSecond, func(s *shared) error {
		if perSecond < 0 || math.IsNaN(perSecond) || math.IsInf(perSecond, 0) {
			return fmt.Errorf("rate limit is %v, want a positive number of events per second, or 0 for no limit", perSecond)
		}
		s.RateLimit = perSecond
		return nil
	}}
}

// WithAnyOrder declares that the handlers do not depend on ordering, which allows a transport that
// does not preserve it. By default, Run rejects such a transport. The equivalent setting in the
// config file is any_order.
func WithAnyOrder() SharedOption {
	return sharedOption{"bus.WithAnyOrder", true, func(s *shared) error {
		s.AnyOrder = true
		return nil
	}}
}

// WithLargestEvent makes Run fail if the transport cannot send payloads of n bytes. By default, the
// size is not checked at startup, and Record returns an error when an event is too large.
func WithLargestEvent(n int) SharedOption {
	return numberOption("bus.WithLargestEvent", "largest event", n, 1, func(s *shared) *int { return &s.Largest })
}

// WithMiddleware wraps handlers in Watermill middleware. Pass it to [New] to wrap all handlers, or
// to [Handle] for one subscription. With a config file, pass it to config.WithBusOptions.
//
// The first middleware is the outermost. Middleware runs on every attempt, after the attempt is
// counted and outside the inbox transaction, and its errors are treated as the handler's. Only the
// return value matters, so calling Ack on the message has no effect. See docs/guide/platform.md for
// an example, and docs/reference/watermill.md for which Watermill middleware to keep.
//
// Middleware can skip an event by returning nil without calling the handler. However, if the event
// has already failed or waited in the inbox, skipping it dead-letters it.
//
// Middleware can see an event twice. If the event has to wait in the inbox behind a failing one,
// middleware runs once when it is stored and again when it is handled.
func WithMiddleware(m ...message.HandlerMiddleware) SharedOption {
	return sharedOption{"bus.WithMiddleware", m, func(s *shared) error { return more(&s.Middleware, m) }}
}

// WithInnerMiddleware wraps handlers in Watermill middleware that runs inside the inbox transaction
// and the timeout. The first middleware is the outermost. It does not run for duplicates or stale
// events, and its errors roll back the transaction. The timeout and transaction are carried in
// msg.Context(), so derive any new context from it, including for a copy of the message.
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

// WithDecoder uses d to read each message's envelope. Use it for external producers that do not
// send CloudEvents. An error from d is a contract break, so the message is dead-lettered.
//
// The decoder finds the message's headers in msg.Metadata. For messages from external producers
// only, the transport also adds the following entries. It omits empty values and never overwrites a
// header.
//
//   - Kafka: kafka_partition, kafka_offset and kafka_timestamp. The record's key is in
//     ce_partitionkey. If the producer has set ce_partitionkey itself, the record's key is in
//     kafka_key. For a repeated header, the last value is used.
//   - NATS: nats_subject, nats_sequence and nats_timestamp. For a repeated header, the first value
//     is used.
//   - RabbitMQ: amqp_exchange, amqp_routing_key, amqp_type, amqp_message_id, amqp_correlation_id,
//     amqp_content_type, amqp_content_encoding, amqp_reply_to, amqp_expiration, amqp_user_id,
//     amqp_app_id, amqp_priority, amqp_timestamp. Numbers, booleans and times in headers are
//     converted to text, and lists and tables to JSON.
//   - SQS and SNS: MessageId, MessageGroupId, MessageDeduplicationId, SequenceNumber, SenderId,
//     SentTimestamp, AWSTraceHeader. Message attributes are treated as headers.
//
// Timestamps are in RFC 3339 format, except for SentTimestamp, which is in Unix milliseconds. A
// decoder cannot distinguish an empty payload from a missing one. To read a version from the
// ce_sequence header, use [event.WithSequence].
//
// If a message has no ce_id, the transport sets msg.UUID as follows. It never derives the ID from
// the body, because two distinct messages can have the same body.
//
//   - Kafka and NATS use the message's position and timestamp.
//   - An SQS FIFO queue uses the ID selected by its deduplication_ids setting. Without that setting
//     msg.UUID is empty, so do not build an ID from it. A standard queue uses the message ID.
//   - RabbitMQ uses the message_id property, or else a random ID. A random ID changes on
//     redelivery, so the inbox dead-letters redelivered messages that have one. This keeps them
//     from being handled twice. If your decoder uses msg.UUID in the event's ID, include it
//     verbatim, for example after a prefix. If you hash it, the inbox assumes that the ID is
//     stable, and handles a redelivery as a new event.
//   - On the sql and memory transports, the message has no ID and is dead-lettered.
func WithDecoder(d event.Decoder) SubscribeOption {
	return subscribeOption{"bus.WithDecoder", d, func(s *subscription) { s.Decoder = d }}
}

// WithIgnoreUnknown acknowledges events whose type the topic does not list, as well as tombstones,
// which have neither a type nor a payload. By default, these are contract breaks and are
// dead-lettered.
func WithIgnoreUnknown() SubscribeOption {
	return subscribeOption{"bus.WithIgnoreUnknown", true, func(s *subscription) { s.IgnoreUnknown = true }}
}

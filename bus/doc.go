// Package bus delivers typed events to typed handlers over any transport. Most programs open their
// bus from a config file with [github.com/seambus/seambus.Open], and then register handlers on it:
//
//	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(kafka.Driver))
//	if err != nil {
//		return err
//	}
//	bus.Handle(app.Bus(), Orders, "fulfillment", onOrderPlaced)
//	return app.Run(ctx)
//
// To assemble a bus in code instead, use [New] and [Bus.Run].
//
// [Handle] registers a handler for one event type, and [Subscribe] registers several. Each handler
// belongs to a consumer group, here "fulfillment". Delivery is at-least-once. With an inbox
// ([WithInbox]), processing is exactly-once for everything that the handler writes through
// [inbox.Tx]. Events with the same key are handled in order, one at a time.
//
// To publish an event atomically with a database change, record it with [outbox.Outbox.Record], and
// the running bus relays it to the broker. [Bus.Publish] sends other events directly. [Bus.Health]
// reports problems with a running bus, and package bustest runs a bus in tests.
//
// # Handler types
//
//   - [Handle] and [On] run each event in its own transaction. Start with these.
//   - [Call] waits for an external system, such as an email service, without holding a database
//     connection.
//   - [HandleBatch] and [OnBatch] commit many events together. To use a single-event handler with
//     them, wrap it in [Each].
//   - [github.com/seambus/seambus/bus/pgxbus.Writes] queues PostgreSQL statements, and has the
//     highest throughput.
//   - [Watch] runs in every replica, for example to invalidate a cache or push updates to browsers.
//     Watchers have no transaction and are not retried.
//   - [github.com/seambus/seambus/saga.Saga] keeps state across events from several topics.
//
// See docs/guide/handlers.md for how to choose.
//
// # Retries and dead letters
//
// If a handler returns nil, the event is acknowledged. If it returns an error, the bus retries with
// exponential backoff, or after the delay specified with [RetryAfter], and dead-letters the event
// after the last attempt. A [Permanent] error dead-letters the event immediately. So does a
// contract break, which is a message that cannot be decoded, fails validation, or has a type that
// the topic does not list. An [Unavailable] error reports an outage, and does not count toward the
// retry limit.
//
// With an inbox, a dead letter by default blocks later events with the same key until an operator
// redrives or discards it, which preserves ordering. Other keys are not affected. Use [WithOnDead]
// to change this.
//
// # Middleware order
//
// Watermill's Router passes each message to its subscription, which reads the envelope, starts a
// span and counts the attempt. The remaining layers run in a fixed order, outermost first: your
// middleware, in-memory deduplication, batching ([HandleBatch]), the inbox transaction, the
// timeout, your inner middleware, decoding, and the handler. A panic in any of them is a failed
// attempt.
//
// # Shutdown
//
// When Run's context is canceled or [Bus.Shutdown] is called, the bus stops receiving events.
// Running handlers have until the drain deadline to finish, and their contexts remain valid until
// then. The bus then closes its subscriptions. An interrupted attempt does not count toward the
// retry limit, and never dead-letters its event. Run's error lists the handlers that did not
// finish.
package bus

// Package inbox makes handlers idempotent, so that an event is processed exactly once in your
// database even though the broker may deliver it several times. The inbox stores the event's ID in
// the handler's transaction. The ID, the handler's changes and any events it records in an outbox
// are committed atomically.
//
// Most programs declare the inbox in the config file, and seambus.Open adds it to the bus. Without
// a config file, call [New] and pass the result to bus.WithInbox. Either way, each handler obtains
// its transaction from [Tx]:
//
//	bus.Handle(app.Bus(), Orders, "fulfillment", func(ctx context.Context, e OrderPlaced) error {
//		_, err := inbox.Tx(ctx).ExecContext(ctx, "UPDATE ...")
//		return err
//	})
//
// On a standalone Watermill router, add [Inbox.Middleware], and call [Inbox.Run] to delete old IDs:
//
//	router.AddConsumerHandler("fulfillment", "orders", sub, func(msg *message.Message) error {
//		_, err := inbox.Tx(msg.Context()).ExecContext(msg.Context(), "UPDATE ...")
//		return err
//	}).AddMiddleware(in.Middleware("fulfillment"))
//
// # Guarantees
//
// IDs are stored per group, topic and source, and only on success: an attempt that fails, panics or
// is interrupted is rolled back. If two copies of an event are handled concurrently, one waits for
// the other in the database and is then acknowledged as a duplicate.
//
// An event with a known ID is not a duplicate if both its partition key and its content differ from
// those of the first one. It becomes a dead letter whose ID has a suffix, and a redrive handles it
// under that ID. A standalone router needs middleware.DeadLetter for this; without it, the event is
// dropped with a warning.
//
// An event with a partition key and an aggregate version is stale if the group has handled a later
// version of the key. The inbox acknowledges it without calling the handler, and keeps it until an
// operator applies or discards it: see [Order]. Events with the same version are all handled,
// because one change may cause several events. The inbox checks for duplicates first, then for
// stale versions.
//
// These guarantees cover only the database. If the handler sends an email, a retry may send it
// again.
//
// # The transaction
//
// The transaction is bound to the message's context. If the context is canceled while the handler
// is running, for example by a lost lease or a shutdown, the transaction is rolled back and the
// handler's statements fail. If it is canceled during the commit, the commit still succeeds or
// fails atomically, but some drivers can't tell which. The event is then redelivered, and skipped
// as a duplicate if the commit succeeded.
//
// If the database is busy or locked, the attempt fails and is retried like any other failed
// attempt. With SQLite, set busy_timeout or use a pool of one connection.
//
// # Dead letters
//
// The inbox is also the dead-letter queue: [Inbox] implements [event.DeadLetters], and its embedded
// [Operator] lists, redrives and discards dead letters. Events that are stored in the inbox instead
// of being handled are called parked.
//
// On a bus, a dead letter blocks its key by default. Later events with the same key wait in the
// inbox until the dead letter is redriven or discarded, which preserves ordering while other keys
// continue. To let them through instead, use bus.WithOnDead. In a standalone router, a dead letter
// blocks its key only if its store is [Inbox.Hold]. See docs/reference/handling.md#blocked-keys for
// the exceptions.
//
// # Connection pool
//
// A quarter of the pool, up to 5 connections, is reserved for relays and your own transactions. In
// a pool of 13 or more, one of these is lent to a subscription that could otherwise run no handler.
// On PostgreSQL, one connection receives the notifications for all relays, the sql transport and
// bus.Watch. The sql transport reserves one more, and so does each watermill-sql subscription.
// Handlers use the rest, and always at least 2. The "bus started" log line shows this number for
// each subscription, or one more if the process is not listening yet. Subscriptions take turns on
// these connections, so if the handlers of one subscription hang, the others may have to wait until
// one of them times out.
//
// If the readiness probe times out, for example because the pool is full, it pings the database in
// the background. With a pool from package config or a pgxpool, the ping uses a connection outside
// the pool and times out after 5 seconds. With any other sql.DB, it waits for a pooled connection
// and times out after 15 seconds.
// If you open the pool yourself, set a connect timeout, because an unanswered login can block the
// pool. On a pgxpool, also set PingTimeout.
//
// If a handler's context is canceled and the handler does not return, the server rolls its
// transaction back. On PostgreSQL the handler still occupies a connection of the pool until it
// returns.
//
// # Database failures
//
// When one of its own statements fails, Seambus probes the server with a ping and a small query. If
// the probe fails too, it is repeated for each pool with a backoff of 0.1 to 1 second, and
// subscriptions, relays and sweeps pause until it succeeds. A standalone Watermill router does not
// pause; it retries each event individually.
//
// If the server responds but every event fails, for example because the disk is full, each event is
// retried with backoff. A lost connection counts toward the retry limit only after the same event
// has lost its connection five times, which suggests that the event is the cause.
//
// If a handler's error mentions a full disk, the inbox checks by writing and deleting a 128 KiB
// row, at most every ten seconds. While that write fails for lack of space, no attempt counts
// toward the retry limit. Otherwise, an error that wraps a database driver error starts to count
// after 300 failures of its event, and any other error counts immediately.
//
// After a PostgreSQL restart, the inbox warns "effects may be lost" unless the server's statistics
// and latest checkpoint show a clean shutdown. Even a duplicate is acknowledged only after a
// commit, which ensures that the standby has the first copy's changes. If a MariaDB replica does
// not respond within rpl_semi_sync_master_timeout, the server confirms commits without it, and a
// failover can lose them.
//
// Seambus refuses to start if row-level security hides the rows of its tables, or if MySQL or
// MariaDB has autocommit=0 or binlog_format=STATEMENT.
//
// The inbox's statements time out after 15 seconds. Listing or counting events, forgetting IDs, and
// sweeps may take 10 minutes. On SQLite the only limit is its busy_timeout. If the server's
// idle_in_transaction_session_timeout or wait_timeout is stricter than a handler's timeout, the
// server's limit still applies.
//
// # Deadlocks
//
// After a deadlock, a subscription reduces its concurrency in this process:
//
//   - If a single event was rolled back, concurrency is halved. It doubles again after every 10
//     seconds without a deadlock.
//   - If a batch was rolled back, it runs a batch only while no other call is running, for 10
//     minutes.
//   - If that batch ran alone, it handles single events instead of batches, initially for 30
//     seconds.
//
// SQLite rolls the whole transaction back after a failed INSERT OR ROLLBACK, as MySQL does after a
// deadlock. Return the error in that case too.
package inbox

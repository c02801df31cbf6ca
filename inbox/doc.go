// Package inbox makes a handler an idempotent consumer: an event takes effect once in the database,
// although at-least-once delivery may bring it several times. The inbox writes the event's id in
// the handler's transaction. The id, the handler's changes, and the events that the handler records
// in an outbox are committed together, or not at all.
//
// Give the inbox to a bus with bus.WithInbox. Each handler then gets its transaction from [Tx]:
//
//	in, err := inbox.New(db)
//	b, err := bus.New(broker, bus.WithInbox(in))
//	bus.Handle(b, Orders, "fulfillment", func(ctx context.Context, e OrderPlaced) error {
//		_, err := inbox.Tx(ctx).ExecContext(ctx, "UPDATE ...")
//		return err
//	})
//
// On a plain Watermill router, add [Inbox.Middleware], and call [Inbox.Run] to delete old ids:
//
//	router.AddConsumerHandler("fulfillment", "orders", sub, func(msg *message.Message) error {
//		_, err := inbox.Tx(msg.Context()).ExecContext(msg.Context(), "UPDATE ...")
//		return err
//	}).AddMiddleware(in.Middleware("fulfillment"))
//
// # Promises
//
// The inbox remembers an id per group, topic and source, and only after success. An attempt that
// fails, panics or is interrupted leaves nothing. If two copies of an event are handled at the same
// time, one waits for the other in the database, and is then acknowledged as a duplicate.
//
// An event with a known ID is not a duplicate if both its partition key and its content differ from those
// of the first one. It becomes a dead letter whose ID has a suffix, and a redrive handles it under that ID.
// A plain router needs middleware.DeadLetter for this; without it, the event is dropped with a warning.
//
// An event with a partition key and an aggregate version is stale if the group has handled a later
// version of the key. The inbox acknowledges it without calling the handler, and keeps it until
// an operator applies or discards it: see [Order]. Events with the same version are
// all handled, because one change may cause several events. The inbox checks for duplicates first,
// then for stale versions.
//
// The promise covers only the database. If the handler sends a mail, a second attempt may send it
// again.
//
// # The transaction
//
// The transaction ends with the message's context. If the context ends while the handler runs,
// because of a lost lease or a shutdown, the transaction is rolled back and the handler's
// statements fail. If it ends during the commit, the commit succeeds or fails as a whole. Some
// drivers cannot tell whether it succeeded. In this case the event is delivered again. It is then a
// duplicate if the commit succeeded, and is handled otherwise.
//
// If the database is busy or locked, the attempt fails and is repeated like any other failed
// attempt. With SQLite, set busy_timeout or use a pool of one connection.
//
// # Dead letters
//
// The inbox is also the dead-letter queue: [Inbox] implements [event.DeadLetters]. The methods of
// [Operator] list them, redrive them and discard them. Inbox embeds Operator.
//
// # Connections
//
// Relays and the program's own transactions keep a quarter of the pool, at most 5 connections. In a
// pool of 13 or more, they lend one to a subscription that would otherwise have no handler. On
// PostgreSQL, one connection receives the notifications for all relays, the transport sql and
// bus.Watch. The transport sql keeps one more, and so does each subscription on watermill-sql.
// Handlers get the rest, and at least 2. The log line "bus started" shows their number for each
// subscription, or one more if the process does not listen yet. The subscriptions share these
// connections and take turns. If the handlers of one subscription hang, the other subscriptions may
// wait until one of these handlers times out.
//
// If the pool is full, the readiness probe pings the database in the background. With a pool from
// package config or a pgxpool, the ping opens a connection outside the pool, and fails after 5 s.
// With another sql.DB it waits for a connection of the pool, and fails after 15 s. If you open the
// pool yourself, set a timeout for new connections, because a login that gets no answer can block
// the pool. On a pgxpool, set PingTimeout too.
//
// If a handler's context is cancelled and the handler does not return, the server rolls its
// transaction back. On PostgreSQL the handler still occupies a connection of the pool until it
// returns.
//
// # Problems of the database
//
// If a statement of Seambus fails, Seambus tests the server with a ping and a small statement. If
// that fails too, it repeats the request for each pool at intervals that grow from 0.1 to 1 s.
// Subscriptions, relays and sweeps wait until it succeeds. A plain Watermill router does not wait
// in this way; it retries each event by itself.
//
// If the server answers but fails each event, for example with a full disk, each event is tried
// again with a growing delay. A lost connection costs an attempt only after the same event has lost
// its connection five times, because the event may be the cause.
//
// If a handler's error speaks of a full disk, the inbox writes and deletes a row of 128 KiB, at most
// every ten seconds. While the disk is too full for that, no attempt counts. Otherwise an error that
// wraps a database driver's error counts after 300 failures of its event, and any other error at once.
//
// After a restart of PostgreSQL the inbox warns "effects may be lost", unless the server's
// statistics and its latest checkpoint show a clean shutdown. Even a duplicate needs a commit
// before it is acknowledged, so that the standby is known to have the first copy's effect. If
// MariaDB's replica does not answer within rpl_semi_sync_master_timeout, the server confirms
// commits without it, and a failover can lose them.
//
// Seambus refuses to start if row-level security hides the rows of its tables, or if MySQL or
// MariaDB has autocommit=0 or binlog_format=STATEMENT.
//
// A statement of the inbox fails after 15 s. Listing or counting events, forgetting ids, and sweeps
// may take 10 minutes. On SQLite the only limit is its busy_timeout. If the server's
// idle_in_transaction_session_timeout or wait_timeout is stricter than a handler's timeout, the
// server's limit stays in force.
//
// # Deadlocks
//
// After a deadlock, a subscription runs fewer calls at once in this process:
//
//   - If a single event was rolled back, it runs half as many calls. The number doubles again after
//     each 10 s without a deadlock.
//   - If a batch was rolled back, it runs a batch only while no other call is running, for 10
//     minutes.
//   - If that batch ran alone, it handles single events instead of batches, at first for 30 s.
//
// SQLite rolls the whole transaction back after a failed INSERT OR ROLLBACK, as MySQL does after a
// deadlock. Return the error then too.
package inbox

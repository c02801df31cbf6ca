// Package outbox implements the transactional outbox pattern. It stores events in the same
// transaction as the data they describe and publishes them after the commit, so a crash can't lose
// an event and a rollback never publishes one.
//
// Most programs declare the outbox in the config file, and seambus.Open creates it. Record each
// event in the transaction that makes the change:
//
//	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(sqllog.Driver))
//	...
//	box := app.Outbox("default")
//	err = box.InTx(ctx, func(tx *sql.Tx) error {
//		... // save the order with tx
//		return box.Record(ctx, tx, Orders, OrderPlaced{OrderID: 7})
//	})
//
// [Outbox.Record] inserts a row into the outbox table. A background relay publishes the committed
// rows and marks them as published.
//
//   - If you commit the transaction yourself, call [Outbox.Committed] afterwards.
//   - In a handler with an inbox, record in the handler's transaction, inbox.Tx.
//   - Without a config file, call [New] and pass the result to bus.WithOutbox, which runs the
//     relay.
//   - Without a bus, run the relay with [Outbox.Run]. To keep your Watermill publisher, see
//     [ToPublisher].
//
// # Guarantees
//
// Every committed row is published at least once. The relay publishes a row before marking it, so a
// crash between the two steps produces duplicates but loses nothing. No transaction or lock is held
// during a broker call.
//
// Rows with the same partition key are published in commit order. Different keys are published in
// parallel, so a backlog on one key does not delay the others.
//
// After a temporary error, the relay retries the row with exponential backoff. Later rows with the
// same key wait, while other keys continue. If the broker rejects a row permanently, the row is
// marked as failed, and [WithFailurePolicy] determines whether it blocks its key until an operator
// intervenes. While the broker is unavailable, the relay pauses and probes it without counting
// attempts.
//
// # Scheduled events
//
// [Outbox.RecordAt] records events to be published later. They are kept in a separate table until
// they are due, so even a million of them do not slow down the relay. For recurring events, see
// [Outbox.Every].
//
// # Multiple relays
//
// Several relays can serve one outbox, in one process or many. By default, one is active and
// holds the leases on all keys ([WithLeaseTTL]), and the others are on standby; see
// [WithActiveRelays]. When the active relay shuts down, a standby takes over at its next check, or
// immediately if PostgreSQL notifies it. After a crash, a standby takes over once the leases have
// expired, and late writes from the old relay are rejected.
//
// [Outbox.InTx] and [Outbox.Committed] wake the relay of the same Outbox. To find rows from other
// processes, a relay polls every 200 milliseconds on a database server and at least once per second
// on SQLite. On PostgreSQL, InTx and Committed also wake the relay that owns the event's key in
// another process; see [WithListener].
//
// # PostgreSQL, MySQL and MariaDB
//
// Create the tables with `seambus migrate up` before the first startup. This release also works
// with tables that a later release has migrated.
//
// Databases in the config file are opened for you. If you open one yourself:
//
//   - For PostgreSQL, use pgx's stdlib driver. search_path determines which tables are used.
//   - For MySQL and MariaDB, use [OpenMySQL] or [WrapMySQL] with go-sql-driver/mysql. A pool from a
//     plain sql.Open can't guarantee commit order, so Record rejects events with a partition key
//     there. interpolateParams=true saves one round trip per statement.
//
// Timestamps come from the database server, so clock skew between processes does not matter. The
// relay's transactions are short and use READ COMMITTED regardless of the server's default. To
// record in a pgx.Tx, use package pgxoutbox. To write rows with a watermill-sql v3 Publisher, use
// package wmsql.
//
// The outbox is tested on PostgreSQL 15 and 18, MariaDB 10.11 and MySQL 8.4. It requires at least
// MariaDB 10.6 or MySQL 8.0.16, for SKIP LOCKED, default expressions and CHECK constraints.
//
// # SQLite
//
// If you open the database yourself, use modernc.org/sqlite with this DSN:
//
//	file:x.db?_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)&_pragma=busy_timeout(10000)&_txlock=immediate
//
// WAL mode allows the relay to read while others write. With _txlock=immediate, a transaction waits
// for other writers when it begins instead of failing halfway through. A pool of one connection
// (SetMaxOpenConns(1)) is fastest. synchronous(NORMAL) is faster than FULL, but a power failure can
// then undo commits, so use it only with the memory transport, or with the sql transport in the
// same file.
//
// # Operations
//
// [Operator] reports the state of an outbox. It also retries, discards, replays and deletes rows,
// and records these actions in an audit log. `seambus outbox` does the same from the CLI. Neither
// needs a relay or a broker.
//
// # External producers
//
// A program in any language can insert rows by setting event_id, topic, type, partition_key and
// payload. The database assigns seq, and the relay fills in the rest. The table rejects rows that a
// relay could not read. A row that is readable but invalid, for example because its metadata is not
// a JSON object of strings, is marked as failed. See docs/reference/other-languages.md for the
// INSERT statement on each database.
package outbox

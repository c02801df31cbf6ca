// Package outbox is a transactional outbox. It records events in the transaction that causes them,
// and publishes them after the commit, with at-least-once delivery. Most programs create one
// [Outbox] and give it to their bus, which runs its relay:
//
//	box, err := outbox.New(db, broker)
//	b, err := bus.New(broker, bus.WithOutbox(box))
//
// They then record each event beside the change that it reports:
//
//	err = box.InTx(ctx, func(tx *sql.Tx) error {
//		... // write the order with tx
//		return box.Record(ctx, tx, Orders, OrderPlaced{OrderID: 7})
//	})
//
// [Outbox.Record] writes a row: a commit stores the event together with the caller's data, a
// rollback removes both. The relay publishes the committed rows and marks them.
//
//   - If you commit the transaction yourself, call [Outbox.Committed] afterwards.
//   - In a handler with an inbox, record in the handler's transaction, inbox.Tx.
//   - Without a bus, run the relay with [Outbox.Run]. To keep a Watermill publisher, see
//     [ToPublisher].
//
// # Promises
//
// The relay publishes every committed row at least once. It publishes first and marks afterwards,
// so a crash between the two repeats events and loses none. The relay holds no transaction and no
// lock during a broker call.
//
// The relay publishes the rows of one partition key in the order of their commits, and different
// keys in parallel. A key with a backlog does not delay the others.
//
// If the broker refuses a row permanently, the row becomes failed. [WithFailurePolicy] decides whether
// later rows of its key wait for an operator or continue. After a temporary error the relay tries
// the row again with a growing delay. The rest of its key waits, and other keys continue. While the
// broker is unavailable the relay pauses and probes it, and counts no attempts.
//
// # Scheduled events
//
// [Outbox.RecordAt] records events that are published at a later time. These events are in a
// separate table, so even a million of them does not slow the relay down until they are due.
//
// # Relays
//
// Several relays may serve one outbox, in one process or in many. They divide the keys by leases
// ([WithLeaseTTL]). When a relay stops, the others take its keys at their next poll, or at once if
// PostgreSQL notifies them. When a relay dies, they take them after its leases have expired. Late
// writes of the old relay are refused.
//
// [Outbox.InTx] and [Outbox.Committed] wake the relay of the same Outbox. On a database server a
// relay polls for rows of other processes every 200 milliseconds, and on SQLite at least once a
// second. On PostgreSQL InTx and Committed wake the relay that has the event's
// key, also in another process; see [WithListener].
//
// # PostgreSQL, MySQL and MariaDB
//
// Create the tables with `seambus migrate up` before the first start. This release also works with
// the tables of a later release. Open the database with pgx's stdlib driver or with
// go-sql-driver/mysql; there interpolateParams=true saves a round trip for each statement. On
// PostgreSQL, search_path decides which tables are used.
//
// Times come from the server's clock, so the clocks of the processes do not matter. The relay's
// transactions are short and read committed, whatever the server's default is. To record in a
// pgx.Tx use package pgxoutbox. To write rows with a watermill-sql v3 Publisher use package wmsql.
//
// The outbox is tested on PostgreSQL 15 and 18, MariaDB 10.11 and MySQL 8.4. It needs at least
// MariaDB 10.6 or MySQL 8.0.16, for SKIP LOCKED, expressions as defaults, and checks.
//
// # SQLite
//
// Open the database with modernc.org/sqlite as
//
//	file:x.db?_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)&_pragma=busy_timeout(10000)&_txlock=immediate
//
// WAL lets the relay read while others write. With _txlock=immediate a transaction waits for other
// writers when it begins; otherwise it could fail in the middle. A pool of one connection
// (SetMaxOpenConns(1)) is the fastest. synchronous(NORMAL) is faster, but a power cut can then undo
// commits: use it only with the transport memory, or with sql in the same file.
//
// # Operators
//
// [Operator] reports the state of an outbox. It also retries, discards, replays and sweeps rows,
// and records this in an audit. The command `seambus outbox` does the same. Neither needs a relay
// or a broker.
//
// # Rows of other programs
//
// Any program in any language may insert rows. It sets event_id, topic, type, partition_key and
// payload. The database sets seq, and the relay fills in the rest. The table refuses rows that a
// relay could not read. A row that the relay can read but must not publish, for example because its
// metadata is not a JSON object of strings, becomes a failed row. docs/reference/other-languages.md
// has the statement for each database.
package outbox

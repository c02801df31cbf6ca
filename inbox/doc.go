// Package inbox makes the effect of an event happen once in a database, even if the event is
// delivered several times. The inbox writes the event's id in the handler's transaction. The id,
// the handler's changes, and the events that the handler records in an outbox are committed
// together, or not at all.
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
// An event with a partition key and an aggregate version is stale if the group has handled a later
// version of the key. The inbox acknowledges it without calling the handler, and keeps it for
// [WithStaleRetention], so that an operator can apply it: see [Order]. Events with the same version are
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
// The inbox also stores dead letters: [Inbox] implements [event.DeadLetters]. The methods of
// [Operator] list them, redrive them and discard them. Inbox embeds Operator.
package inbox

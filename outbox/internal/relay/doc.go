// Package relay publishes the committed rows of one outbox, at least once and in the order of each
// key. Package outbox has the API and states the promises. Package outboxstore has the SQL.
//
// One goroutine runs a loop and owns the state of a run. Publish calls and slow statements run in
// the background, and hand their results back to the loop.
//
// These files follow a row from its commit to its mark. Read them in this order:
//
//   - relay.go: [Config], and [Relay] with what outlives a run.
//   - run.go: the loop, the steps of one round, and the shutdown.
//   - lease.go: claims, renews and releases the leases on ranges of keys. Their fencing tokens make
//     the database refuse late writes of an earlier owner.
//   - read.go: reads the pending rows of these ranges.
//   - lanes.go: queues the rows in one FIFO lane for each key.
//   - publish.go: turns rows into messages and calls the transport.
//   - settle.go: sorts the results of a call into accepted, refused and not sent.
//   - retry.go: decides whether and when a publish is retried. A refused row gets an exponential
//     backoff or fails permanently; an unavailable broker opens a circuit breaker.
//   - mark.go: writes the outcome of each row: published, held or failed.
//   - blocked.go: holds the later rows of a key behind a refused one, and resumes them in order.
//   - keyless.go: reads the held rows without a key, which do not wait for each other.
//   - backlog.go: keeps a busy key or a slow topic from taking the room and the workers of the others.
//
// The other files can be read in any order:
//
//   - topics.go: limits and reports topics that refuse rows, and holds those that await a subscription.
//   - cursor.go: where a read begins, and how rows are found that commit late.
//   - floor.go: where the polls of an idle relay begin, so that they pass no published rows.
//   - pace.go: how often the relay reads under load (a token bucket), and polls while idle.
//   - wake.go: decides which relays a commit wakes.
//   - schedule.go: makes scheduled events pending when they are due.
//   - sweep.go: deletes published rows after their retention.
//   - dberrors.go: repeats failed statements, and starts again after a failover of the database.
package relay

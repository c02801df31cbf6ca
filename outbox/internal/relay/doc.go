// Package relay publishes the committed rows of one outbox, at least once and in the order of each
// key. Package outbox has the API and states the promises. Package outboxstore has the SQL.
//
// A run consists of parts, and each part is a type with its own state. One goroutine runs a loop,
// calls the parts in turn, and owns their state. Publish calls and slow statements run in the
// background, and hand their results back to the loop (common.go).
//
//	table -> reader -> inFlight -> sender -> caller -> broker
//	table <- marker <------------- sender <- result of the call
//
// These files follow a row from its commit to its mark. Read them in this order:
//
//   - relay.go: [Config], and [Relay] with what outlives a run.
//   - run.go: the runner connects the parts. It has the loop, the steps of a round, and the shutdown.
//   - lease.go: claims, renews and releases the leases on ranges of keys. Their fencing tokens make
//     the database refuse late writes of an earlier owner.
//   - read.go: the reader reads the pending rows of these ranges.
//   - inflight.go, lanes.go: the rows wait in memory, in one FIFO lane for each key.
//   - send.go: the sender chooses the rows of the next Publish call.
//   - publish.go, message.go: the caller turns them into messages and calls the transport.
//   - settle.go: the sender sorts the results into accepted, refused and not sent.
//   - mark.go: the marker writes the outcome of each row: published, held or failed.
//
// A row may have to wait:
//
//   - retry.go: a refused row gets an exponential backoff, or fails permanently.
//   - blocked.go: the later rows of its key are held.
//   - held.go, keyless.go: held rows are read again when they are due.
//   - topics.go: a topic that refuses rows gets one call at a time.
//   - subscriptions.go: the rows of a topic are held while it awaits a subscription.
//   - directqueues.go: after a switch to SNS, a topic waits for the queue that it was sent to.
//   - breaker.go: an unavailable broker opens a circuit breaker.
//   - backlog.go, balance.go: a busy key or a slow topic leaves room and workers to the others.
//
// When and where the relay reads:
//
//   - wake.go: which relays a commit wakes.
//   - poll.go: how often an idle relay polls.
//   - pace.go: how often it reads under load (a token bucket).
//   - cursor.go: where a read begins, and how rows are found that commit late.
//   - floor.go: where the polls of an idle relay begin, so that they pass no published rows.
//
// The other files can be read in any order:
//
//   - handover.go: what happens to the rows in flight when ranges come and go.
//   - leaseguard.go, leaselength.go: keep the leases while the loop is slow.
//   - rollout.go: waits during a change of broker.
//   - dberrors.go, failover.go: repeat failed statements, and start again after a failover.
//   - schedule.go: makes scheduled events pending when they are due.
//   - sweep.go, retention.go: delete published rows after the longest retention of all relays.
package relay

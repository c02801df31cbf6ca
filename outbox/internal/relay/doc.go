// Package relay publishes the committed rows of one outbox, at least once and in order per key.
// Package outbox has the API and states the guarantees. Package outboxstore has the SQL.
//
// One goroutine runs the main loop and owns the state of all components. Publish calls and slow
// statements run in the background, and return their results to the loop (tasks.go). Each broker
// has a pipeline:
//
//	table -> reader -> inFlight -> sender -> caller -> broker
//	table <- marker <------------- sender <- result of the call
//
// These files follow a row from its commit until it is marked as published. Read them in this order:
//
//   - relay.go: [Config], and [Relay] with the state that outlives a run.
//   - run.go: the main loop, the steps of one round, and the shutdown.
//   - lease.go: acquires, renews and releases the leases on key ranges. Their fencing tokens make
//     the database reject late writes of a previous owner.
//   - pipeline.go: groups the topics by broker, and connects the components of each group.
//   - read.go: the reader reads the pending rows of the leased ranges.
//   - inflight.go, lanes.go: the rows wait in memory, in one FIFO lane per key.
//   - send.go: the sender chooses the rows of the next Publish call.
//   - publish.go, message.go: the caller turns them into messages and calls the transport.
//   - settle.go: the sender sorts the results into accepted, rejected and not sent.
//   - mark.go: the marker writes the outcome of each row: published, held or failed.
//
// Retries and isolation:
//
//   - retry.go: a rejected row is retried with exponential backoff, or fails permanently.
//   - blocked.go: later rows with the same key are held.
//   - held.go, keyless.go: held rows are read again when they are due.
//   - breaker.go: an unavailable broker opens its circuit breaker.
//   - othertopics.go: tells an unavailable topic from an unavailable broker.
//   - topics.go: a topic that rejects all rows is limited to one call at a time.
//   - backlog.go, balance.go: a hot key or a slow topic leaves memory and workers to the others.
//   - subscriptions.go: the rows of a topic are held until its subscription exists.
//   - directqueues.go: after a switch to SNS, a topic waits for the queue that it was sent to.
//
// Polling and notifications:
//
//   - wake.go: the notifier decides which relays a commit wakes.
//   - poll.go: how often an idle relay polls.
//   - pace.go: how often it reads under load (a token bucket).
//   - cursor.go: where a read begins, and how rows are found that commit late.
//   - floor.go: where the polls of an idle relay begin, so that they skip published rows.
//
// Several relays:
//
//   - ownership.go: what happens to the rows in flight when the relay gains or loses ranges.
//   - standby.go: the loop of a relay without ranges, and how it checks its brokers.
//   - stepdown.go: a relay that has lost a broker hands over to one that can reach it.
//   - leaseguard.go, leaselength.go: keep the leases while the loop is slow.
//   - rollout.go: waits for other relays during a broker migration.
//
// Maintenance:
//
//   - dberrors.go, failover.go: retry failed statements, and restart after a failover.
//   - schedule.go: makes scheduled events pending when they are due.
//   - sweep.go, retention.go: delete published rows after the longest retention of all relays.
package relay

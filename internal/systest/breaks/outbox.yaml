- promise: A row that was made pending by hand is found in five minutes.
  file: outbox/internal/relay/floor.go
  old: now.After(f.until)
  new: "false"
  package: outbox/internal/relay
  test: TestRowThatIsMadePendingByHandIsFoundInFiveMinutes

- promise: Two schedules that are due together give two events.
  file: internal/store/outboxstore/recurring.go
  old: r.Source, r.Name, due
  new: r.Source, due
  package: outbox
  test: TestTwoSchedulesThatAreDueTogetherGiveTwoEvents

- promise: The relay publishes the events of a key in order.
  file: outbox/internal/relay/lanes.go
  old: ln.items = append(ln.items, it)
  new: ln.items = append([]*item{it}, ln.items...)
  package: outbox
  test: TestOrderPerKeyAndKeysInParallel

- promise: An event is never delivered if its transaction rolls back.
  file: outbox/outbox.go
  old: rbErr := tx.Rollback();
  new: rbErr := tx.Commit();
  package: outbox
  test: TestRolledBackRecordLeavesNothing/sqlite

- promise: An event is delivered if its transaction commits, also if the broker is unavailable at first.
  file: outbox/internal/relay/publish.go
  old: it.err = failed[i]; it.err == nil
  new: it.err = failed[-1-i]; it.err == nil
  package: outbox
  test: TestOutagePausesAndCountsNoAttempts

- promise: If a relay dies, another one publishes its events.
  file: internal/store/outboxstore/lease.go
  old: const renewed = `(expires_at > {now}
  new: const renewed = `(expires_at > 0
  package: outbox
  test: TestRowsOfADeadRelayGoOutAfterItsLease

- promise: An idle relay on SQLite polls often as soon as it knows of a second relay.
  file: outbox/internal/relay/poll.go
  old: p.at = earliest(p.at, now.Add(p.interval))
  new: p.at = earliest(p.at, now.Add(p.longestAlone))
  package: outbox
  test: TestIdleRelayPollsOftenOnceItIsNotAlone

- promise: A key with a backlog does not stop the other keys of its outbox.
  file: outbox/internal/relay/pipeline.go
  old: p.balancer.rebalance(ctx, now)
  new: p.balancer.search.wanted = false
  package: outbox
  test: TestOtherKeysPassABacklog

- promise: A key with a backlog keeps its order.
  file: outbox/internal/relay/read.go
  old: b != nil && (b.backlog || k.key != "" && row.Seq > b.first)
  new: b != nil && !b.backlog && k.key != "" && row.Seq > b.first
  package: outbox
  test: TestABacklogKeepsItsOrderThroughRestartsAndFailures

- promise: A duplicate does not raise its key's version.
  file: internal/store/inboxstore/claimpostgres.go
  old: AND (SELECT ` + isMine + ` FROM
  new: AND (SELECT true FROM
  package: inbox
  test: TestDuplicateDoesNotRaiseTheVersionOfItsKey/postgres with batches

- promise: An event takes effect once in the handler's database.
  file: internal/store/inboxstore/claim.go
  old: (grp, source, event_id, topic) DO NOTHING
  new: (grp, source, event_id, topic) DO UPDATE SET stale = 0
  package: inbox
  test: TestEachIDTakesEffectOnce/sqlite

- promise: A failed attempt leaves no change in the database.
  file: inbox/batch.go
  old: err = b.transact(claim)
  new: if err = b.transact(claim); err != nil { _ = b.open.Commit() }
  package: inbox
  test: TestFailedAttemptsDoNotStoreTheID

- promise: An event that comes after a later version of its key does not reach the handler.
  file: internal/store/inboxstore/claim.go
  old: return Stale, nil
  new: return Claimed, nil
  package: inbox
  test: TestStaleEventIsAcknowledgedWithoutHandler

- promise: An event is held behind a dead letter of its key.
  file: internal/store/inboxstore/claim.go
  old: claimText(s.Name(), e.Key != "")
  new: claimText(s.Name(), false)
  package: inbox
  test: TestHeldKeyOpensInOrderOnEachDatabase/sqlite

- promise: A discarded event stays discarded if a late copy fails.
  file: internal/store/inboxstore/states.go
  old: '{StateNew, StateStaleForgotten, StateDead}, StateDead}'
  new: '{StateNew, StateStaleForgotten, StateDead, StateDiscarded}, StateDead}'
  package: inbox
  test: TestLateCopiesChangeNoState/sqlite

- promise: The retention of one service does not delete the ids of another.
  file: inbox/internal/sweep/ids.go
  old: retention := r.of(id.Subscription).IDs
  new: retention := age
  package: inbox
  test: TestEachSubscriptionIsSweptWithItsOwnRetentions

- promise: Ids that are older than their retention are deleted.
  file: inbox/internal/sweep/ids.go
  old: expired = append(expired, id.Sequence)
  new: expired = nil
  package: inbox
  test: TestSweepDeletesExpiredIDs

- promise: No key stays held unless it has a dead letter.
  file: internal/store/inboxstore/states.go
  old: return s.lanes.settle(ctx, tx, lanes, listed...)
  new: return nil
  package: bus
  test: TestDiscardedLetterHoldsNoKey

- promise: A statement that may read a whole table gets the long timeout.
  file: internal/store/inboxstore/store.go
  old: Within(dbpool.LongPatience)
  new: Within(dbpool.Patience)
  package: internal/store/inboxstore
  test: TestStatementsThatMayReadAWholeTableGetTheLongTimeout

- promise: A statement for which an event waits gets the short timeout.
  file: internal/store/inboxstore/store.go
  old: Within(dbpool.Patience)
  new: Within(dbpool.LongPatience)
  package: internal/store/inboxstore
  test: TestStatementsForWhichAnEventWaitsGetTheShortTimeout

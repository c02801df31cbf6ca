- promise: After erase, the outbox does not have the event's content.
  file: internal/store/outboxstore/erase.go
  old: sequence, onlyCause(headers),
  new: sequence, headers,
  package: erase
  test: TestNoTableKeepsTheContentOfEventsInAnyState/sqlite

- promise: After erase, the inbox's audit does not have the event's content.
  file: internal/store/inboxstore/erase.go
  old: SET detail = '', why
  new: SET why
  package: erase
  test: TestNoTableKeepsTheContentOfEventsInAnyState/sqlite

- promise: An erased event stays erased if a late copy arrives.
  file: internal/store/inboxstore/erase.go
  old: if r.State == StateHandled || r.State == StateHandledAndDead {
  new: if true {
  package: erase
  test: TestARepeatedOrderStopsLateCopiesInAGroupThatWasAddedSince/sqlite
  accept: hang # the test waits for a list of handled events without the copy

- promise: The error of a handler does not reveal the content of an encrypted event.
  file: bus/internal/dispatch/encryption.go
  old: return consume.Conceal(err)
  new: return consume.Single(err)
  package: bus
  test: TestStoredReasonsOfEncryptedEventsStayTheSame

- promise: An event of an encrypted topic is stored and sent encrypted.
  file: event/topic.go
  old: return t.encrypt(ctx, env)
  new: return env, nil
  package: internal/systest/privacy
  test: TestEncryptedContentAppearsOnlyInHandlers

- promise: A backfilled group does not handle the broker's copy of an erased event.
  file: outbox/history.go
  old: h.reportErased(ctx, rows)
  new: h.reportErased(ctx, rows[:min(len(rows), 1)])
  package: erase
  test: TestBrokersCopyOfAnErasedEventDoesNotFollowABackfill

- promise: A dead-letter hook commits once per event, even after a redrive.
  file: inbox/hook.go
  old: return f.HookDone })
  new: return false })
  package: bus
  test: TestDeadLetterHookCommitsOnceDespiteDuplicatesAndRedrives
- promise: A reply commits with the responder's work, and an error reply without it.
  file: rpc/responder.go
  old: '`ROLLBACK TO SAVEPOINT seambus_rpc`'
  new: '`RELEASE SAVEPOINT seambus_rpc`'
  package: rpc
  test: TestErrorReachesTheCallerAndRollsTheWorkBack

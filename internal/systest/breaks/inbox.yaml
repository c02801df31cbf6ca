- promise: A duplicate does not raise its key's version.
  file: internal/store/inboxstore/claimpostgres.go
  old: AND (SELECT ` + isMine + ` FROM
  new: AND (SELECT true FROM
  package: inbox
  test: TestDuplicateDoesNotRaiseTheVersionOfItsKey/postgres with batches

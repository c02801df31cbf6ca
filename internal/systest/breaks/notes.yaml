- promise: On NATS, a member that cannot write the group keeps its lease.
  file: transport/nats/member.go
  old: 'g.apply(append(others, &r.note), r.stream)'
  new: 'g.apply(append(others[:0], &r.note), r.stream)'
  package: transport/nats
  test: TestNoteRenewsALeaseOnlyWhenItIsAnswered
  level: all

- promise: On NATS, a member renews its lease only when the group's entry has it.
  file: transport/nats/member.go
  old: 'return g.Members[r.Member].Equal(r.Until)'
  new: 'return true'
  package: transport/nats
  test: TestNoteRenewsALeaseOnlyWhenItIsAnswered
  level: all

- promise: On NATS, an old note frees no partition that its member reads.
  file: transport/nats/note.go
  old: 'return !n.Until.After(g.leaseEnd(n.Member))'
  new: 'return false'
  package: transport/nats
  test: TestOldNoteTakesNoPartitionFromItsMember

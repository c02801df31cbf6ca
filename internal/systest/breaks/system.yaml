# The comparison of services, and the two warnings of a process.

- promise: Two services with one group and two inboxes are found.
  file: internal/ops/system/inboxes.go
  old: "case !withoutInbox && one.Inbox == other.Inbox:"
  new: "case !withoutInbox:"
  package: internal/ops/system
  test: TestEachFindingHasItsLevelAndNamesBothFiles

- promise: One group name on separate brokers is not a finding.
  file: internal/ops/system/inboxes.go
  old: return a.Group == b.Group })
  new: return true })
  package: internal/ops/system
  test: TestRightSystemsHaveNoFinding

- promise: A subscription that cannot get its producer's events is critical.
  file: internal/ops/system/feeds.go
  old: "case r.active() && r.Starved && !fed && !secondSystem:"
  new: "case r.active() && r.Starved && fed && !secondSystem:"
  package: internal/ops/system
  test: TestEachFindingHasItsLevelAndNamesBothFiles

- promise: Two systems with the same names on separate brokers are not a finding.
  file: internal/ops/system/feeds.go
  old: if reached == no && read && fed {
  new: if reached == no && read && !fed {
  package: internal/ops/system
  test: TestRightSystemsHaveNoFinding

- promise: Brokers that may only have the same name are unknown.
  file: internal/ops/system/facts.go
  old: "case a.Address != b.Address:"
  new: "case false:"
  package: internal/ops/system
  test: TestEachFindingHasItsLevelAndNamesBothFiles

- promise: The pools of all services on one server are added up.
  file: internal/ops/system/pools.go
  old: d.sum, d.largest = d.sum+n,
  new: d.sum, d.largest = n,
  package: internal/ops/system
  test: TestEachFindingHasItsLevelAndNamesBothFiles

- promise: A finding between services makes check fail.
  file: cmd/cli/check.go
  old: v.OK = err == nil && len(v.Problems) == 0
  new: v.OK = err == nil
  package: cmd/cli
  test: TestCheckAndStatusFindSeparateLogs

- promise: What cannot be compared does not change the status.
  file: internal/ops/status/compared.go
  old: r.NotCompared = append(r.NotCompared, f.String())
  new: "r.Add(Problem{Level: Unknown, Text: text})"
  package: cmd/cli
  test: TestWhatCannotBeComparedKeepsTheExitCode

- promise: Check adds up the pools of one file that use one server.
  file: internal/db/dbschema/pools.go
  old: sum.Connections += p.Size
  new: sum.Connections = p.Size
  package: config
  test: TestCheckAddsUpThePoolsOfOneServer

- promise: A group does not start if a service with another inbox uses its name.
  file: internal/flow/roster/roster.go
  old: m = OtherService
  new: m = SameInbox
  package: internal/systest/starts
  test: TestOnlyProcessesOfOneInboxShareANewGroup

- promise: A renamed group does not reprocess old events.
  file: internal/flow/newgroup/newgroup.go
  old: return b.Oldest > MaxAge
  new: return false
  package: internal/systest/starts
  test: TestRenamedGroupDoesNotReprocessOldEvents

- promise: After a replaced transport a group handles nothing of the new broker.
  file: internal/swap/group.go
  old: if g != nil && g.replaced.Load() != nil {
  new: if false {
  package: internal/systest/starts
  test: TestGroupWithAReplacedTransportHandlesNothingOfTheNewBroker

- promise: A relay warns of a topic of the log that no group reads.
  file: transport/sqllog/unread.go
  old: if err == nil && groups == 0 {
  new: if err == nil && groups < 0 {
  package: config
  test: TestRelayWarnsOnceOfATopicOfTheLogThatNoGroupReads

- promise: verify does not report a group in the service that has retired it.
  file: verify/survey.go
  old: slices.Concat(o.Retired, s.service.Retired)
  new: o.Retired
  package: cmd/cli
  test: TestGroupThatHasMovedIsJudgedOnlyInItsNewService

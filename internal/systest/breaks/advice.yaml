- promise: An event that waits in the inbox does not need the old broker.
  file: internal/ops/swapstatus/read.go
  old: 'g.OnItsWay - g.InInbox'
  new: 'g.OnItsWay'
  package: internal/ops/swapstatus
  test: TestOnlyWhatWasSeenToBeFinishedIsReady

- promise: The new broker of a change has lost nothing before the deployment.
  file: internal/broker/routes.go
  old: 'return stored.Transport == name'
  new: 'return true'
  package: internal/broker
  test: TestOnlyTransportsThatATopicHasReachedCountAsUsed

- promise: A long call gets no second row from the file of its producer.
  file: internal/ops/status/judge.go
  old: ' || other.Level != Fine || works'
  new: ' || other.Level != Fine || works && false'
  package: internal/ops/status
  test: TestOnlyItsOwnServiceJudgesAGroupInALongCall

- promise: The file of a producer alone does not show that a group is stalled.
  file: internal/ops/status/judge.go
  old: 'case g.waited > groupLimit && !g.owned():'
  new: 'case false:'
  package: internal/ops/status
  test: TestOnlyItsOwnServiceJudgesAGroupInALongCall

- promise: Exactly two processes with hanging watchers are critical.
  file: internal/ops/status/calls.go
  old: 'case w.watchers > 1:'
  new: 'case w.watchers > 2:'
  package: internal/ops/status
  test: TestEachNumberOfHangingWatchersIsCritical

- promise: A database that is down gives no line for each of its groups.
  file: internal/ops/status/lines.go
  old: 'told[p] || g.follows(p)'
  new: 'told[p] || false'
  package: internal/ops/status
  test: TestOneCauseGivesOneLine

- promise: A copied file that has kept the key service is found.
  file: internal/ops/system/inboxes.go
  old: 'case withoutInbox && one.Name == other.Name:'
  new: 'case one.Name == other.Name:'
  package: internal/ops/system
  test: TestEachFindingHasItsLevelAndNamesBothFiles

- promise: An embedded console compares its services.
  file: console/console.go
  old: 'comparer == nil && len(services) > 1'
  new: 'comparer == nil && len(services) > 2'
  package: console
  test: TestEmbeddedConsoleComparesServices

- promise: A second group on SQS without SNS is a warning.
  file: internal/ops/system/feeds.go
  old: 'if !direct(r) || !r.Starved'
  new: 'if true || !r.Starved'
  package: internal/ops/system
  test: TestSecondGroupOnSQSNeedsSNS

- promise: create advises no repair during a change of broker.
  file: internal/ops/system/losses.go
  old: 'unread == nil && !route.HasUsed'
  new: 'false && !route.HasUsed'
  package: cmd/cli
  test: TestOnlyABrokerThatWasInUseCanHaveLostEvents

- promise: status warns of a schedule whose last run lies in the future.
  file: internal/ops/status/read.go
  old: 'return !r.Ahead(r.Now)'
  new: 'return true'
  package: cmd/cli
  test: TestAllToolsWarnOfAScheduleThatHasRunInTheFuture

- promise: status names a skipped step of a change of broker.
  file: internal/ops/status/judge.go
  old: 'case broker.Skipped != nil:'
  new: 'case false && broker.Skipped != nil:'
  package: cmd/cli
  test: TestStatusNamesASkippedStepOfAChangeOfBroker

- promise: On pgx, a small publish to the transport sql takes two round trips.
  file: internal/db/dbpool/steps.go
  old: "if len(steps) > 0 {"
  new: "if false {"
  package: transport/sqllog
  test: TestPublishTakesTwoRoundTripsOrThreeIfItIsLarge
  level: all

- promise: A large insert is sent after the server has begun to count the idle time.
  file: transport/sqllog/append.go
  old: "Large: size > smallInsert"
  new: "Large: size < 0"
  package: transport/sqllog
  test: TestPublishTakesTwoRoundTripsOrThreeIfItIsLarge
  level: all

- promise: A transaction whose steps travel with BEGIN has a limit for its idle time.
  file: internal/db/dbpool/steps.go
  old: "r.Pool.idleText(r.Pool.Idle())"
  new: "r.Pool.idleText(0)"
  package: transport/sqllog
  test: TestPublishIsReadCommittedAndHasAnIdleLimit
  level: all

- promise: The lock of a small publish is not planned each time.
  file: transport/sqllog/append.go
  old: "ANY (CAST({array $2 AS integer} AS integer[]))"
  new: "ANY ($2)"
  package: transport/sqllog
  test: TestSmallPublishesAreNotPlannedEachTime
  level: all

- promise: On a server, rows that come one by one share a mark.
  file: outbox/internal/relay/mark.go
  old: "mayWait && next.After(at) {"
  new: "mayWait && false {"
  package: outbox
  test: TestFewSmallEventsShareAMarkAndDoNotWaitForIt
  level: all

- promise: Many rows and large rows do not wait for a later mark.
  file: outbox/internal/relay/mark.go
  old: "mayWait && next.After(at) {"
  new: "(mayWait || true) && next.After(at) {"
  package: outbox
  test: TestFewSmallEventsShareAMarkAndDoNotWaitForIt
  level: all

- promise: The relay does not poll for the rows of a batch.
  file: outbox/internal/relay/wake.go
  old: 'batch || !n.mayOwn(ranges)'
  new: 'batch && !n.mayOwn(ranges)'
  package: outbox
  test: TestRelayReadsOnceForEachSend
  level: all

- promise: A commit around a rebalance of Kafka logs no warning.
  file: transport/kafka/client.go
  old: '!strings.HasPrefix(msg, noOffsetsOfClient) &&'
  new: 'true &&'
  package: transport/kafka
  test: TestCommitAroundARebalanceLogsNoWarning

- promise: On Kafka, a commit that waits for a long rebalance is not logged as failed.
  file: transport/kafka/commit.go
  old: 'time.Since(succeeded) < usualRebalance'
  new: 'time.Since(succeeded) < 0'
  package: transport/kafka
  test: TestCommitThatWaitsForALongRebalanceIsReportedOnlyAsAStall

- promise: On Kafka, a member that leaves during a long rebalance logs no warning.
  file: transport/kafka/member.go
  old: 'slog.LevelInfo, "leaving the group on another connection"'
  new: 'slog.LevelWarn, "leaving the group on another connection"'
  package: transport/kafka
  test: TestMemberThatLeavesDuringALongRebalanceLogsNoWarning

- promise: On Kafka, a probe that runs out of time causes no warning about a missing login.
  file: transport/kafka/client.go
  old: '!callerGaveUp(msg, keyvals) &&'
  new: 'true &&'
  package: transport/kafka
  test: TestDeadlineOfACallerIsNoWarningOfTheClient

- promise: An idle service begins a redrive of another process within two seconds.
  file: inbox/internal/replay/replay.go
  old: 'quiet.LongestPoll(r.taking)'
  new: 'time.Minute'
  package: inbox
  test: TestIdleReplaysBeginARedriveOfAnotherProcessWithinTwoSecondsAndStayCheap

- promise: The idle replays of a process share one statement a second.
  file: inbox/internal/replay/survey.go
  old: 'return pause - time.Since(s.survey.began)%minPoll'
  new: 'return pause'
  package: inbox
  test: TestIdleReplaysBeginARedriveOfAnotherProcessWithinTwoSecondsAndStayCheap

- promise: An idle relay on SQLite publishes the rows of another process within two seconds.
  file: outbox/internal/relay/run.go
  old: 'quiet.LongestPoll(ctx)'
  new: 'time.Minute'
  package: outbox
  test: TestIdleRelayBeginsTheWorkOfAnotherProcessWithinTwoSecondsAndStaysCheap

- promise: An idle relay on SQLite notices that another process has discarded a row.
  file: outbox/internal/relay/ownership.go
  old: 'r.pollWithoutLease(ctx)'
  new: 'r.pipelines[0].reader.anyPending(ctx)'
  package: outbox
  test: TestIdleRelayBeginsTheWorkOfAnotherProcessWithinTwoSecondsAndStaysCheap

- promise: The page of a redrive is updated as long as a letter waits.
  file: console/jobpage.go
  old: 'refresh = 5'
  new: 'refresh = 0'
  package: console
  test: TestPageOfARedriveFollowsAWaitingLetterAndNamesAStoppedGroup

- promise: The page of a redrive names a group without a process.
  file: console/jobpage.go
  old: 'p.Kind == "stopped"'
  new: 'p.Kind == "none"'
  package: console
  test: TestPageOfARedriveFollowsAWaitingLetterAndNamesAStoppedGroup

- promise: The console does not pause an unknown group.
  file: console/subscription.go
  old: 'o.Group, o.Topic); err == nil {'
  new: 'o.Group, o.Topic); true {'
  package: console
  test: TestOnlyASubscriptionOfTheServiceCanBePaused

- promise: The search finds a UUID in capitals.
  file: console/search.go
  old: 'uuid.Validate(lower) == nil'
  new: 'uuid.Validate(lower) != nil'
  package: console
  test: TestSearchFindsAUUIDInCapitals

- promise: An order leaves out a letter that arrives while it runs.
  file: internal/store/inboxstore/selection.go
  old: 'f.Only = &all'
  new: 'f.Last = 0'
  package: inbox
  test: TestOrderLeavesALetterThatArrivesWhileItRuns

- promise: A seal shows a letter that its limits miss.
  file: inbox/selection.go
  old: 'seal != "" && seal != s.Seal'
  new: 'seal != "" && s.Seal == ""'
  package: inbox
  test: TestSealedSelectionHasNoLetterThatArrivedLater/sqlite

- promise: The text of an error has no wildcards.
  file: internal/store/inboxstore/list.go
  old: '{postgres strpos}{sqlite instr}{mysql instr}(lower(reason), lower(?)) > 0'
  new: "reason LIKE '%' || ? || '%'"
  package: inbox
  test: TestListRedriveAndDiscardTakeTheSameSelection/sqlite

- promise: An event behind two selected letters counts once.
  file: inbox/selection.go
  old: 'total += max(waiting-lanes[l], 0)'
  new: 'total += waiting'
  package: inbox
  test: TestEventsBehindALetterAreCounted/sqlite

- promise: Selected stale events are redriven in the order of their versions.
  file: inbox/selection.go
  old: 'strings.Compare(versions[a], versions[b])'
  new: 'strings.Compare(versions[a], versions[a])'
  package: inbox
  test: TestStaleEventsAreSelectedInTheOrderOfTheirVersions/sqlite

- promise: A cause keeps status codes.
  file: internal/store/inboxstore/causeid.go
  old: 'keep(statusCode)'
  new: '_ = statusCode'
  package: internal/store/inboxstore
  test: TestCauseKeepsStatusCodesAndHostsButNoValues

- promise: The console takes what its confirmation has shown.
  file: console/confirm.go
  old: 'q.choice(seal)'
  new: 'q.choice("")'
  package: console
  test: TestOrderTakesWhatItsConfirmationShowed

- promise: A list of exactly 50 letters has no second page.
  file: console/letters.go
  old: 'next < l.Count'
  new: 'next <= l.Count'
  package: console
  test: TestListHasANextPageOnlyIfALetterIsThere

- promise: The command takes only the letters of its seal.
  file: cmd/cli/deadletter_selection.go
  old: 'limited := f.first > 0 || f.seal != ""'
  new: 'limited := f.first > 0'
  package: cmd/cli
  test: TestCommandsTakeTheSelectedLetters/sqlite

- promise: An empty selection in the console does not mean all dead letters.
  file: console/confirm.go
  old: 'ch.choices() == 0'
  new: 'ch.choices() < 0'
  package: console
  test: TestAllMeansTheListThatWasShown

- promise: A form that is submitted twice takes effect once.
  file: console/submissions.go
  old: 'sub.location != ""'
  new: 'sub.location == "never"'
  package: console
  test: TestUsersWithTheRightMoveAWaitingEvent

- promise: One service's database does not delay the console's pages for the others.
  file: console/reachable.go
  old: 'len(services) < 2'
  new: 'len(services) < 3'
  package: console
  test: TestPagesShowTheOtherServicesDuringAnOutage

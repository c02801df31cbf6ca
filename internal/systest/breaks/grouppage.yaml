# The console: the page of a group, the search, and the numbers on buttons.

- promise: The overview shows the error of a group's failing events.
  file: console/pages/overview.html
  old: "{{visible $first.Title}}"
  new: "{{$first.ID}}"
  package: console
  test: TestOverviewAndGroupPageShowTheErrorOfFailingEvents

- promise: The page of a group shows no dead letters of its other topics.
  file: internal/store/inboxstore/describe.go
  old: "WHERE topic = $2 AND cause"
  new: "WHERE $2 <> '' AND cause"
  package: console
  test: TestGroupPageShowsOnlyItsOwnDeadLetters/sqlite

- promise: The rate of a busy group is scaled from a part of a minute.
  file: console/rates.go
  old: "length -= from.Sub(begin)"
  new: "length += 0"
  package: console
  test: TestRateOfABusyGroupIsSampledInTheBackground

- promise: The rate of a group counts only its own events.
  file: console/rates.go
  old: "Topic: e.Topic, Group: e.Group}]++"
  new: "Topic: e.Topic, Group: \"shipping\"}]++"
  package: console
  test: TestRateOfAGroupShowsADropInTheNextMinute

- promise: The name of a group in an event's history links to its page.
  file: internal/ops/trail/inbox.go
  old: 'place(group), Group: group,'
  new: place(group),
  package: console
  test: TestEachNameOfAGroupLinksToItsPage

- promise: A search finds a key at the first try.
  file: console/search.go
  old: "min(len(found.Events), shownHits)"
  new: "0"
  package: console
  test: TestSearchFindsEachKindAtTheFirstTry

- promise: A search finds the error of an event that waits for an attempt.
  file: console/search.go
  old: "slices.Concat(letters, waiting, ofType)"
  new: "slices.Concat(letters, waiting[:0], ofType)"
  package: console
  test: TestSearchFindsEachKindAtTheFirstTry

- promise: A search says that it has not read all rows for a type.
  file: console/search.go
  old: "if cut && len(events) < shownHits {"
  new: "if cut && len(events) < 0 {"
  package: console
  test: TestSearchSaysWhichRowsItHasNotRead

- promise: The button of a redrive does not count letters that the group refuses.
  file: console/confirm.go
  old: "max(p.Count-len(p.Trial.Refused), 0)"
  new: "p.Count"
  package: console
  test: TestButtonCountsOnlyTheLettersThatItRedrives

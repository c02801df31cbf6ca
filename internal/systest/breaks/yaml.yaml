- promise: Empty documents before and after the configuration are skipped.
  file: config/internal/file/document.go
  old: 'err != nil || doc.Content[0].Tag != nullTag {'
  new: 'err != nil || doc.Content != nil {'
  package: config
  test: TestFilesAsToolsWriteThemMeanTheSameAsPlainOnes

- promise: A mapping's own key wins over a merged one.
  file: config/internal/file/document.go
  old: 'first[name] == 0 {'
  new: 'first[name] >= 0 {'
  package: config
  test: TestFilesAsToolsWriteThemMeanTheSameAsPlainOnes

- promise: Aliases count towards the size of a configuration.
  file: config/internal/file/document.go
  old: 'r.bytes -= len(y.Value)'
  new: 'r.bytes -= 0'
  package: config
  test: TestAliasesCountTowardsTheLimits

- promise: An empty block never means off.
  file: config/internal/file/decode.go
  old: 'n.kind == null && (block(base(t)) ||'
  new: 'n.kind == null && (block(t) ||'
  package: internal/systest/withbrokers
  test: TestEmptyBlockOfATransportIsOnAndFalseIsOff

- promise: A reference may stand for a list with commas.
  file: config/internal/file/decode.go
  old: 'if f.typ.Elem() != secretType {'
  new: 'if f.typ.Elem() == secretType {'
  package: internal/systest/withbrokers
  test: TestReferenceWorksInEachKeyInABlockAndInAURL

- promise: A database that has sent an error is not said to be silent.
  file: config/problem.go
  old: '"%s answers with an error: %s"'
  new: '"%s does not answer: %s"'
  package: config
  test: TestServerThatSendsAnErrorIsNotSaidToBeSilent
  level: all

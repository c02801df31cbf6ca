- promise: A decode error names the field, also inside maps and lists.
  file: internal/events/jsonfields/errors.go
  old: at, data = inner, value
  new: _ = inner
  package: event
  test: TestDecodeErrorNamesTheFieldAndQuotesNoKey

- promise: A decode error quotes no key of a map.
  file: internal/events/jsonfields/errors.go
  old: return location{"{}", rt.Elem()}, false
  new: return location{"{}" + name, rt.Elem()}, false
  package: event
  test: TestDecodeErrorNamesTheFieldAndQuotesNoKey

- promise: An error of encoding/json in a codec quotes no data.
  file: event/payload.go
  old: jsonfields.Unquote(err, rt, data)
  new: err
  package: event
  test: TestErrorOfAnOwnCodecQuotesNoData

- promise: An error of encoding/json in a decoder quotes no data.
  file: event/envelope.go
  old: jsonfields.Unquote(p.err, nil, nil)
  new: jsonfields.Unquote(errors.New(p.err.Error()), nil, nil)
  package: event
  test: TestErrorOfADecoderQuotesNoData

- promise: An error about the state of a saga quotes no data.
  file: saga/state.go
  old: jsonfields.Unmarshal(stored, state)
  new: json.Unmarshal(stored, state)
  package: saga
  test: TestErrorsAboutAStateQuoteNoData

- promise: A contract has the names that encoding/json writes.
  file: internal/events/jsonfields/fields.go
  old: field.JSON, field.Quoted = name, value[0] == '"'
  new: field.JSON, field.Quoted = field.TagName, value[0] == '"'
  package: internal/events/jsonfields
  test: TestTagsMeanWhatTheyMeanToEncodingJSON

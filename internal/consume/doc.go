// Package consume owns what happens to one delivery of a message. The bus, the inbox and the exported
// middleware all use it.
//
// A [State] belongs to one delivery. A [Counter] begins an [Attempt], the handler gives a [Result],
// and [Decide] turns both into a [Verdict]. No other code interprets a handler's error.
//
// conceal.go decides what an error may say about an encrypted event.
package consume

package consume

import "github.com/seambus/seambus/event"

// NoResult is the reason of an attempt whose result is not known. Usually its process has crashed.
// Databases contain this text, so it must not change.
const NoResult = "no result: the process may have crashed"

// AppendFailure appends f to history, and keeps only the newest [event.MaxHistory] failures.
func AppendFailure(history []event.Failure, f event.Failure) []event.Failure {
	return event.Remember(history, f) //nolint:staticcheck // deprecated for users only
}

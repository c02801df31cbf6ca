package header

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/events/metadata"
)

// Limits of the headers that a program gives to one event. Each transport carries that many.
const (
	MaxOwn      = 16
	MaxOwnBytes = 4 << 10 // of all names and values
)

var ownName = regexp.MustCompile(`\A[A-Za-z][A-Za-z0-9_.-]{0,127}\z`)

// Names are reserved on each transport if one has a use for them, so that a change of broker refuses
// no event. They are compared in lower case.
var (
	reservedPrefixes = []string{"ce_", "ce-", "seambus_", "seambus-", "aws.", "amazon.", "nats-", "nats_", "amqp_", "kafka_"}
	reservedNames    = []string{ContentType, TraceParent, TraceState, Baggage, "cc", "bcc", "x-delivery-count", "x-acquired-count"}
)

// CheckOwn returns an error if a program may not give these headers to an event.
func CheckOwn(headers map[string]string) error {
	size := 0
	for name, value := range headers {
		lower := strings.ToLower(name)
		hasPrefix := func(prefix string) bool { return strings.HasPrefix(lower, prefix) }
		switch {
		case !ownName.MatchString(name):
			return fmt.Errorf("header %.80q is not a valid name: begin with a letter, and use at most 128 letters, digits, '-', '_' and '.'", name)
		case slices.Contains(reservedNames, lower) || slices.ContainsFunc(reservedPrefixes, hasPrefix):
			return fmt.Errorf("header %q is reserved for Seambus or a broker: use another name", name)
		case !metadata.Printable(value):
			return fmt.Errorf("header %q has the value %.80q, with control characters or invalid UTF-8: encode it, for example in base64", name, value)
		}
		size += len(name) + len(value)
	}
	if len(headers) > MaxOwn || size > MaxOwnBytes {
		return fmt.Errorf("%d headers have %d bytes, want at most %d headers and %d bytes: put the rest into the event",
			len(headers), size, MaxOwn, MaxOwnBytes)
	}
	return nil
}

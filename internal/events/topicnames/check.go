package topicnames

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// MaxBytes is the longest name of a topic or a group. Even with the suffixes that transports
// add, such a name fits the limit of every broker.
const MaxBytes = 30

var namePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,29}$`)

// Check returns an error unless name is a valid name for a topic or a group on every transport.
// what says which of them name is, for example "topic". The error matches [ErrInvalid].
func Check(what, name string) error {
	if namePattern.MatchString(name) {
		return nil
	}
	valid := validName(name)
	remedy := fmt.Sprintf("write up to 30 lower-case letters, digits and -, such as %q", valid)
	if key := map[string]string{"topic": "topics", "group": "groups"}[what]; key != "" && name != "" {
		remedy += fmt.Sprintf("; if the broker must keep the other name, set the transport's key %s, "+
			"for example transport.kafka.%s: {%s: %.80q}", key, key, valid, name)
	}
	return fmt.Errorf("event: %s %.80q: %w: %s", what, name, ErrInvalid, remedy)
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// validName returns a valid name that is similar to name.
func validName(name string) string {
	name = strings.Trim(notInName.ReplaceAllString(strings.ToLower(name), "-"), "-")
	return cmp.Or(name[:min(len(name), MaxBytes)], "orders")
}

// ErrInvalid means that the name of a topic or group does not match [a-z0-9][a-z0-9-]{0,29}.
var ErrInvalid = errors.New("name must match [a-z0-9][a-z0-9-]{0,29}")

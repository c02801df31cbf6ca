package consume

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/seambus/seambus/event"
)

const (
	// unencryptedShown is how long a producer is reported after its latest unencrypted event. An
	// encrypted event does not end the report, because another replica may still lack the keys.
	unencryptedShown = time.Hour
	// maxUnencrypted limits the producers in a report.
	maxUnencrypted = 5
)

// UnencryptedRemedy tells an operator what to do about a producer that does not encrypt.
const UnencryptedRemedy = "Add the topic under encryption in the producer's config file, or set accept_plain in the consumer's. " +
	"Events recorded or scheduled before encryption was enabled are reported too, and need no action."

// ExpectsEncryption reports whether a subscription with these keys reports unencrypted events; see
// [event.AcceptPlain].
func ExpectsEncryption(keys event.Keys) bool {
	_, accepts := keys.(interface{ AcceptsPlain() })
	return keys != nil && !accepts
}

// Unencrypted tracks the producers that send unencrypted events on an encrypted topic. Its zero
// value is ready, and it is safe for concurrent use.
type Unencrypted struct {
	mu   sync.Mutex
	last map[string]time.Time // by source
}

// Add records an unencrypted event, and reports whether its source is new in the report.
func (u *Unencrypted) Add(source string) (added bool) {
	source = cmp.Or(fmt.Sprintf("%.80s", source), "unknown")
	u.mu.Lock()
	defer u.mu.Unlock()
	u.expire()
	_, known := u.last[source]
	if !known && len(u.last) == maxUnencrypted {
		return false
	}
	if u.last == nil {
		u.last = make(map[string]time.Time)
	}
	u.last[source] = time.Now()
	return !known
}

func (u *Unencrypted) expire() {
	maps.DeleteFunc(u.last, func(_ string, last time.Time) bool { return time.Since(last) > unencryptedShown })
}

// Sources returns the reported producers in alphabetical order.
func (u *Unencrypted) Sources() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.expire()
	return slices.Sorted(maps.Keys(u.last))
}

// Err returns an error while a producer is reported.
func (u *Unencrypted) Err() error {
	sources := u.Sources()
	if len(sources) == 0 {
		return nil
	}
	return fmt.Errorf("unencrypted events arrived in the last hour from %s. %s", strings.Join(sources, ", "), UnencryptedRemedy)
}

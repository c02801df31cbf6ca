package outbox

import (
	"sync"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
)

// optionalTexts caches the results of onlyOptional, at most one per event type. A sync.Map would
// allocate for each lookup.
var optionalTexts = struct {
	sync.Mutex

	byFields map[string]string
}{byFields: map[string]string{"": ""}}

// onlyOptional returns the metadata column of a row whose only header is the list of optional
// fields, as in most rows.
func onlyOptional(fields string) (text string, err error) {
	optionalTexts.Lock()
	defer optionalTexts.Unlock()
	text, ok := optionalTexts.byFields[fields]
	if ok {
		return text, nil
	}
	if text, err = metadata.EncodeASCII(map[string]string{header.Optional: fields}); err == nil {
		optionalTexts.byFields[fields] = text
	}
	return text, err
}

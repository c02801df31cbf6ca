package header

import "github.com/seambus/seambus/internal/events/metadata"

// IsTombstone reports whether a message has neither a payload nor a header that names a type. On a
// compacted Kafka topic, such a message marks the deletion of its key.
func IsTombstone(headers map[string]string, payload []byte) bool {
	return len(payload) == 0 && headers[Type] == "" && headers[metadata.CQRSName] == ""
}

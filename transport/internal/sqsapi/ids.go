package sqsapi

import "github.com/seambus/seambus/internal/events/header"

// The values of the setting deduplication_ids.
const (
	UniqueIDs = "unique"
	ReusedIDs = "reused"
)

// IDHeader returns the header with the id that a value of deduplication_ids chooses. It returns "" for
// any other value.
func IDHeader(ids string) string {
	switch ids {
	case UniqueIDs:
		return header.SQSDedupID
	case ReusedIDs:
		return header.SQSMessageID
	}
	return ""
}

package fakeaws

import (
	"strconv"
	"time"
)

// counts returns the attributes with the numbers of messages. This fake never delays messages.
func (q *queue) counts() map[string]string {
	now, inFlight := time.Now(), 0
	for _, m := range q.messages {
		if m.inFlight(now) {
			inFlight++
		}
	}
	return map[string]string{
		"ApproximateNumberOfMessages":           strconv.Itoa(len(q.messages) - inFlight),
		"ApproximateNumberOfMessagesNotVisible": strconv.Itoa(inFlight),
		"ApproximateNumberOfMessagesDelayed":    "0",
	}
}

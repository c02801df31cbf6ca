package fakeaws

import (
	"strconv"
	"time"
)

// count has the numbers of a queue's messages until a time.
type count struct {
	until                      time.Time
	visible, inFlight, delayed int
}

// countStep is the shortest time between two remembered counts.
const countStep = 10 * time.Millisecond

func (q *queue) count() count {
	return count{time.Now(), len(q.messages) - len(q.inFlight) - len(q.delayed), len(q.inFlight), len(q.delayed)}
}

// remember keeps the current count for late answers. The caller is about to change the queue.
func (q *queue) remember(late time.Duration) {
	now := q.count()
	if n := len(q.past); late == 0 || n > 0 && now.until.Sub(q.past[n-1].until) < countStep {
		return
	}
	q.past = append(q.past, now)
	for now.until.Sub(q.past[0].until) > late {
		q.past = q.past[1:]
	}
}

// countBefore returns the count of some time ago.
func (q *queue) countBefore(ago time.Duration) count {
	then := time.Now().Add(-ago)
	for _, c := range q.past {
		if c.until.After(then) {
			return c
		}
	}
	return q.count()
}

// counts returns the attributes with the numbers of messages. All three are equally late.
func (b *Broker) counts(q *queue) map[string]string {
	c := q.countBefore(b.choose.upTo(b.choose.late))
	return map[string]string{
		"ApproximateNumberOfMessages":           strconv.Itoa(c.visible),
		"ApproximateNumberOfMessagesNotVisible": strconv.Itoa(c.inFlight),
		"ApproximateNumberOfMessagesDelayed":    strconv.Itoa(c.delayed),
	}
}

package fakeaws

import (
	"regexp"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

const (
	internalError = "InternalError"
	throttled     = "RequestThrottled"
)

// entry is a part of a batch of SQS or SNS.
type entry struct {
	id      *string
	message *message // nil if its receipt handle is stale
	code    string   // of its error; empty if it has succeeded
	ids     accepted // of a sent message
}

var entryID = regexp.MustCompile(`^[\w-]{1,80}$`)

func checkBatch(entries []entry) error {
	switch n := len(entries); {
	case n == 0:
		return Error("AWS.SimpleQueueService.EmptyBatchRequest", "no entries")
	case n > maxEntries:
		return Error("AWS.SimpleQueueService.TooManyEntriesInBatchRequest", "%d entries", n)
	}
	for i, e := range entries {
		id := aws.ToString(e.id)
		if !entryID.MatchString(id) {
			return Error("AWS.SimpleQueueService.InvalidBatchEntryId", "%q", id)
		}
		if slices.ContainsFunc(entries[:i], func(other entry) bool { return *other.id == id }) {
			return Error("AWS.SimpleQueueService.BatchEntryIdsNotDistinct", "%q", id)
		}
	}
	return nil
}

// highThroughput reports whether each group of a queue has its own quota.
func (q *queue) highThroughput() bool {
	attrs := q.attrs.now()
	return attrs["FifoThroughputLimit"] == "perMessageGroupId" && attrs["DeduplicationScope"] == "messageGroup"
}

// throttlesQueue counts a request to a queue without high throughput, and reports whether it is one
// too many.
func (b *Broker) throttlesQueue(q *queue, op string) bool {
	return b.choose.seeded() && !q.standard() && !q.highThroughput() && q.quota.exceeds(op, 1, perSecond)
}

// admit checks a batch for a queue, and applies the quotas.
func (b *Broker) admit(q *queue, op string, entries []entry) error {
	if err := checkBatch(entries); err != nil {
		return err
	}
	if b.throttlesQueue(q, op) {
		return Error(throttled, "queue %s", q.name)
	}
	if !q.highThroughput() {
		return nil
	}
	return b.throttleGroups(entries, throttled, func(group string, _ int) bool { return q.quota.exceeds(op+" "+group, 1, perSecond) })
}

// throttleGroups refuses the entries of groups that exceed their quota, or the whole call. exceeds
// gets each group once, with the number of its entries.
func (b *Broker) throttleGroups(entries []entry, code string, exceeds func(group string, n int) bool) error {
	if !b.choose.seeded() {
		return nil
	}
	byGroup := make(map[string][]*entry)
	for i, e := range entries {
		if e.message != nil {
			byGroup[e.message.group] = append(byGroup[e.message.group], &entries[i])
		}
	}
	for group, own := range byGroup {
		if !exceeds(group, len(own)) {
			continue
		}
		if b.choose.oneIn(2) {
			return Error(code, "too many requests")
		}
		for _, e := range own {
			e.code = code
		}
	}
	return nil
}

// each applies the entries of a batch in order, also those behind one that fails. apply returns the
// code of an entry's error. each returns the entries in the order of the answer.
func (b *Broker) each(op string, entries []entry, apply func(i int, e *entry) (code string)) []entry {
	for i := range entries {
		e := &entries[i]
		if e.code == "" && e.message != nil && b.faults.Entry != nil {
			e.code = b.faults.Entry(op, e.message.group, e.message.text())
		}
		switch {
		case e.code != "":
		case b.choose.oneIn(failureRate):
			if b.choose.oneIn(2) {
				apply(i, e)
			}
			e.code = internalError
		default:
			e.code = apply(i, e)
		}
	}
	return shuffled(b.choose, entries)
}

func (e entry) senderFault() bool { return e.code != internalError }

func (e entry) failure() sqstypes.BatchResultErrorEntry {
	return sqstypes.BatchResultErrorEntry{Id: e.id, Code: &e.code, Message: aws.String("injected or refused"), SenderFault: e.senderFault()}
}

// only returns the one entry of a call that is not a batch.
func only(entries []entry, err error) (entry, error) {
	if err != nil {
		return entry{}, err
	}
	if code := entries[0].code; code != "" {
		return entry{}, Error(code, "injected or refused")
	}
	return entries[0], nil
}

package sqs

import (
	"context"
	"fmt"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/aws"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

// callFunc sends items in one call. It returns the errors of failed items by their index, or the
// error of the whole call. An error that wraps transport.ErrUnavailable may be temporary.
type callFunc func(context.Context, []*batchItem) (failed map[int]error, err error)

// batchCall returns a callFunc for a batch operation of SQS or SNS. entry converts an item. If
// entry returns an error, the item is not sent and has this error as its result. call makes the
// call and writes the results to answer.
func batchCall[Entry any](
	entry func(id *string, it *batchItem) (Entry, error),
	call func(ctx context.Context, entries []Entry, answer batchAnswer) error,
) callFunc {
	return func(ctx context.Context, items []*batchItem) (map[int]error, error) {
		answer := make(batchAnswer, len(items))
		entries := make([]Entry, 0, len(items))
		for i, it := range items {
			answer[i] = errUnanswered
			e, err := entry(aws.String(strconv.Itoa(i)), it)
			if err != nil {
				answer[i] = err
				continue
			}
			entries = append(entries, e)
		}
		if len(entries) == 0 {
			return answer, nil
		}
		if err := call(ctx, entries, answer); err != nil {
			return nil, sqsapi.OfCall(err)
		}
		return answer, nil
	}
}

// batchAnswer contains the errors of the failed entries of a batch, by index.
type batchAnswer map[int]error

func (a batchAnswer) accepted(id *string) { delete(a, place(id)) }

func (a batchAnswer) refused(id, code, text *string) { a[place(id)] = ofEntry(code, text) }

func (a batchAnswer) refusedBySQS(entries []sqstypes.BatchResultErrorEntry) {
	for _, e := range entries {
		a.refused(e.Id, e.Code, e.Message)
	}
}

// errUnanswered is the error of an entry that is missing in the answer. The broker may not have
// accepted it.
var errUnanswered = fmt.Errorf("%w: no answer for this entry", transport.ErrUnavailable)

// place returns an entry's index in its batch.
func place(id *string) int {
	n, err := strconv.Atoi(aws.ToString(id))
	if err != nil {
		return -1
	}
	return n
}

// Package perkey publishes single messages in the order that a transport must keep.
package perkey

import (
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// Publish calls send for each message: those of one key one after the other, different keys at the
// same time. After a failure it skips the later messages of that key. Its error is a
// [transport.PublishError].
func Publish(topic string, msgs []*message.Message, send func(*message.Message) error) error {
	keys := make(map[string][]int)
	for i, msg := range msgs {
		key := transport.Key(msg)
		keys[key] = append(keys[key], i)
	}
	errs := make([]error, len(msgs))
	var running sync.WaitGroup
	for key, of := range keys {
		running.Go(func() {
			for n, i := range of {
				if errs[i] = send(msgs[i]); errs[i] == nil || key == "" {
					continue
				}
				for _, later := range of[n+1:] {
					errs[later] = transport.ErrSkipped
				}
				return
			}
		})
	}
	running.Wait()
	failed := &transport.PublishError{Topic: topic}
	for i, err := range errs {
		if err != nil {
			failed.Failures = append(failed.Failures, transport.Failure{Index: i, ID: msgs[i].UUID, Err: err})
		}
	}
	if failed.Failures == nil {
		return nil
	}
	return failed
}

package kafka_test

import (
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRequestsStayBelowTheLimitOfEventHubs(t *testing.T) {
	t.Parallel()
	const limit = 1_046_528
	c := newFake(t)
	topic := c.mustTopic(t, 8)
	var largest atomic.Int64
	c.fake.ControlKey(kmsg.Produce.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		largest.Store(max(largest.Load(), int64(len(req.AppendTo(nil)))))
		return nil, nil, false
	})
	msgs := make([]*message.Message, 64)
	for i := range msgs {
		msgs[i] = keyed(fmt.Sprint(i), fmt.Sprint(i))
		msgs[i].Payload = make([]byte, 50_000)
		if i == 0 {
			msgs[i].Payload = make([]byte, 999_900)
		}
		_, _ = rand.Read(msgs[i].Payload) // so that no compression helps
	}
	publish(t, c.open(t), topic, msgs...)
	if n := largest.Load(); n < 999_900 || n > limit {
		t.Errorf("the largest request has %d bytes, want the largest message, and at most %d", n, limit)
	}
}

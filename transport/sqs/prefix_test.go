package sqs_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport/sqs"
)

// Two environments share an AWS account and have the same topics and groups. Different prefixes
// separate them, with SNS and without.
func TestPrefixKeepsEnvironmentsApart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		for _, env := range []string{"a-", "b-"} {
			for _, tr := range []*sqs.Transport{
				newTransport(t, b, sqs.WithPrefix(env), sqs.WithSoleGroup(group), sqs.WithCreate()), fanned(t, b, sqs.WithPrefix(env+"sns-")),
			} {
				msgs := joinAs(t, tr, topic, group)
				publish(t, tr, keyed("k", env))
				m := receive(msgs, time.Minute)
				if m == nil || m.UUID != env {
					t.Fatalf("%s got %v", env, m)
				}
				m.Ack()
			}
		}
		for _, name := range []string{"a-", "b-", "a-sns-", "b-sns-"} {
			urlOf(t, b, name+topic+"_"+group+".fifo")
		}
	})
	_, err := sqs.New(fakeaws.New(), sqs.WithPrefix("no such/"))
	wantError(t, err, `prefix "no such/"`)
}

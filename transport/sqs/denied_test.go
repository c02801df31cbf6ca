package sqs_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// The error may come when the transport looks for the queue or the SNS topic, or when it sends.
func TestRightsAndKeysBelongToOneTopicAndCredentialsToAll(t *testing.T) {
	t.Parallel()
	for code, all := range map[string]bool{
		"AccessDenied": false, "AccessDeniedException": false, "AuthorizationError": false, "KmsDisabled": false, "KMSAccessDenied": false,
		"KMS.DisabledException": false, "KmsThrottled": false,
		"ExpiredToken": true, "InvalidClientTokenId": true, "SignatureDoesNotMatch": true, "UnrecognizedClientException": true,
	} {
		synctest.Test(t, func(t *testing.T) {
			b := fakeaws.New()
			for _, tr := range []*sqs.Transport{open(t, b), fanned(t, b, sqs.WithUnread(topic))} {
				call := fakeaws.Faults{Call: func(string) error { return fakeaws.Error(code, "no") }}
				for i, fault := range []fakeaws.Faults{call, call, {Entry: func(_, _, _ string) string { return code }}} {
					b.Inject(fault)
					err := tr.Publisher().Publish(topic, keyed("a", "a1"))
					if _, ofAWS := errors.AsType[smithy.APIError](err); !ofAWS || errors.Is(err, transport.ErrUnavailable) != all || transport.Permanent(err) {
						t.Errorf("%s, fault %d: %v; want an unavailable broker: %t", code, i, err, all)
					}
					b.Inject(fakeaws.Faults{})
					publish(t, tr, keyed("a", "a1"))
				}
			}
		})
	}
}

// deniesAudits refuses messages for the topic audits until it is allowed.
type deniesAudits struct {
	*fakeaws.Broker
	allowed atomic.Bool
}

func (d *deniesAudits) SendMessageBatch(ctx context.Context, in *awssqs.SendMessageBatchInput, opts ...func(*awssqs.Options)) (*awssqs.SendMessageBatchOutput, error) {
	if strings.Contains(*in.QueueUrl, "audits") && !d.allowed.Load() {
		return nil, fakeaws.Error("AccessDenied", "no")
	}
	return d.Broker.SendMessageBatch(ctx, in, opts...)
}

func TestDeniedQueueDoesNotStopOtherTopics(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		client := &deniesAudits{Broker: fakeaws.New()}
		tr := open(t, client)
		box := boxTo(t, tr)
		audits := make([]event.Event, 200)
		for i := range audits {
			audits[i] = shipped{OrderID: fmt.Sprint(i)}
		}
		must(box.InTx(t.Context(), func(tx *sql.Tx) error {
			return box.Record(t.Context(), tx, event.NewTopic("audits", shipped{}), audits...)
		}))
		b, err := bus.New(tr, bus.WithOutbox(box))
		must(err)
		ended := make(chan error, 1)
		go func() { ended <- b.Run(t.Context()) }()
		t.Cleanup(func() { must(<-ended) })
		await.That(t, "the relay has the answer", func() bool { return box.Stats().Failures > 0 || box.Stats().Paused })
		must(recordShipped(t, box, event.NewTopic(topic, shipped{})))
		await.Virtual(200 * time.Millisecond)
		if s := box.Stats(); s.Published != 1 || s.Paused {
			t.Errorf("%+v, want the event of the other topic published", s)
		}
		if got := fmt.Sprint(b.Health(t.Context())); !strings.Contains(got, `topic "audits" are not published: api error AccessDenied`) {
			t.Errorf("Health says %s", got)
		}
		client.allowed.Store(true)
		await.That(t, "all is published", func() bool { return box.Stats().Published == int64(1+len(audits)) })
		if got := b.Health(t.Context()); got != nil {
			t.Errorf("Health still says %v", got)
		}
	})
}

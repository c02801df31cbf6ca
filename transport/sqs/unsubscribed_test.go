package sqs_test

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/smithy-go"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// unlisted refuses to list subscriptions, or does not answer.
type unlisted struct {
	fakeaws.SNS

	hangs bool
}

func (s unlisted) ListSubscriptionsByTopic(ctx context.Context, _ *awssns.ListSubscriptionsByTopicInput, _ ...func(*awssns.Options)) (*awssns.ListSubscriptionsByTopicOutput, error) {
	if s.hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, &smithy.GenericAPIError{Code: "AuthorizationError"}
}

func TestPublisherWarnsOnceOfATopicWithoutASubscription(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, empty := fakeaws.SNS{Broker: provisioned(t, nil, nil)}, fakeaws.SNS{Broker: fakeaws.New()}
		for i, c := range []struct {
			client sqs.TopicClient
			want   string
		}{
			{b, ""},
			{empty, "has no subscription and drops events"},
			{unconfirmed{b}, "has no subscription and drops events"},
			{unlisted{SNS: b}, "sns:ListSubscriptionsByTopic"},
			{unlisted{SNS: b, hangs: true}, "unknown whether"},
		} {
			var log strings.Builder
			tr, began := newTransport(t, b.Broker, sqs.WithFanout(c.client), sqs.WithCreate(), logInto(&log)), time.Now()
			publish(t, tr, keyed("a", "1"))
			publish(t, tr, keyed("a", "2"))
			if strings.Count(log.String(), "\n") != min(len(c.want), 1) || !strings.Contains(log.String(), c.want) || time.Since(began) > 4*time.Second {
				t.Errorf("case %d: after %v the log has %q, want %q", i, time.Since(began), &log, c.want)
			}
		}
	})
}

// The file names no topic, so check finds it in the outbox.
func TestCheckWarnsOfATopicWithoutASubscription(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.AddTopic(ownTopic, nil)
	text := "service: shop\ntransport: sqs://?fanout=sns\noutboxes: {default: {migrate: true}}\n" +
		fmt.Sprintf("databases: {main: {url: %q}}\n", "sqlite://"+filepath.Join(t.TempDir(), "shop.db"))
	box := stack(t, b, text).Outbox("default")
	err := box.InTx(t.Context(), func(tx *sql.Tx) error {
		return box.Record(t.Context(), tx, event.NewTopic(topic, shipped{}), shipped{OrderID: "1"})
	})
	if err != nil {
		t.Fatal(err)
	}
	warns := func(client sqs.TopicClient, want string) {
		t.Helper()
		withClient := func() transport.Settings {
			s := driver(b)().(*sqs.Settings)
			s.TopicClient = client
			return s
		}
		cfg, err := config.Parse("seambus.yaml", []byte("version: 1\n"+text), config.WithEnvironment(nil), config.WithDrivers(withClient))
		if err != nil {
			t.Fatal(err)
		}
		found, err := config.Examine(t.Context(), cfg)
		ready := strings.Contains(fmt.Sprint(found.Seen), "sqs is ready")
		if err != nil || len(found.Warnings) != min(len(want), 1) || !strings.Contains(fmt.Sprint(found.Warnings), want) || ready != (want == "") {
			t.Errorf("got %+v and %v, want the warning %q", found, err, want)
		}
	}
	topics := fakeaws.SNS{Broker: b}
	warns(topics, "SNS topic orders.fifo has no subscription")
	warns(unlisted{SNS: topics}, "sns:ListSubscriptionsByTopic")
	attached(t, b)
	warns(topics, "")
}

package sqs_test

import (
	"context"
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqs"
)

// withoutOrders is an SNS whose topic orders.fifo was deleted after the transport had found it.
type withoutOrders struct{ fakeaws.SNS }

func (s withoutOrders) PublishBatch(ctx context.Context, in *awssns.PublishBatchInput, opts ...func(*awssns.Options)) (*awssns.PublishBatchOutput, error) {
	if strings.HasSuffix(*in.TopicArn, ":orders.fifo") {
		return nil, &snstypes.NotFoundException{}
	}
	return s.SNS.PublishBatch(ctx, in, opts...)
}

// The relay continues to publish to the other topics.
func TestDeletedSNSTopicStopsNoOtherTopic(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	tr := newTransport(t, b, sqs.WithFanout(withoutOrders{fakeaws.SNS{Broker: b}}), sqs.WithCreate(), sqs.WithUnread("*"))
	db, err := sql.Open("sqlite", "file:"+filepath.Join(t.TempDir(), "x.db")+"?_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	box, err := outbox.New(db, tr)
	if err != nil {
		t.Fatal(err)
	}
	orders, payments := event.NewTopic("orders", limited{}), event.NewTopic("payments", limited{})
	if err := box.InTx(t.Context(), func(tx *sql.Tx) error {
		if err := box.Record(t.Context(), tx, orders, limited{Key: "1"}, limited{Key: "2"}, limited{Key: "3"}); err != nil {
			return err
		}
		return box.Record(t.Context(), tx, payments, limited{Key: "4"})
	}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- box.Run(ctx) }()
	await.That(t, "the payment is sent", func() bool { return box.Stats().Published == 1 })
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

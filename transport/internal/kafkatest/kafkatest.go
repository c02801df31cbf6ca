// Package kafkatest has what the tests of the transports on Kafka share.
package kafkatest

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
)

// BrokersVariable has the addresses of the real cluster.
const BrokersVariable = "SEAMBUS_TEST_KAFKA_BROKERS"

// RealBrokers returns the addresses of the real cluster. It returns nil in make test, and if there
// is no such cluster. The test then starts one in its process.
func RealBrokers() []string {
	list := os.Getenv(BrokersVariable)
	if list == "" || testing.Short() {
		return nil
	}
	return strings.Split(list, ",")
}

// IsClient reports whether a group member's client ID is the configured one. A consumer with an
// inbox appends a label to it.
func IsClient(memberClientID, configured string) bool {
	return memberClientID == configured || strings.HasPrefix(memberClientID, configured+"-inbox")
}

// EndSessions removes the members with a client id from a group, as their session timeout would.
// So sessions can be too long for a busy machine to end them. Any goroutine may call EndSessions.
func EndSessions(tb testing.TB, brokers []string, group, clientID string) {
	tb.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err == nil {
		defer client.Close()
		await.Until(func() bool {
			err = endSessions(context.Background(), client, group, clientID)
			return err == nil
		})
	}
	if err != nil {
		tb.Errorf("end the sessions of %s in group %s: %v", clientID, group, err)
	}
}

func endSessions(ctx context.Context, client *kgo.Client, group, clientID string) error {
	describe := kmsg.NewPtrDescribeGroupsRequest()
	describe.Groups = []string{group}
	described, err := describe.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group = group
	for _, g := range described.Groups {
		if err := kerr.ErrorForCode(g.ErrorCode); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}
		for _, m := range g.Members {
			if IsClient(m.ClientID, clientID) {
				leave.Members = append(leave.Members, kmsg.LeaveGroupRequestMember{MemberID: m.MemberID})
			}
		}
	}
	if leave.Members == nil {
		return nil
	}
	left, err := leave.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(left.ErrorCode)
}

// Transaction sends a record with an id and a time in a transaction, as another program would. The
// transaction stays open until end is called.
func Transaction(tb testing.TB, brokers []string, topic string, partition int32, id string, at time.Time) (end func(kgo.TransactionEndTry)) {
	tb.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.TransactionalID(topic+id), kgo.TransactionTimeout(10*time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(client.Close)
	rec := &kgo.Record{Topic: topic, Partition: partition, Value: []byte(id), Timestamp: at, Headers: []kgo.RecordHeader{{Key: "_watermill_message_uuid", Value: []byte(id)}}}
	if err := errors.Join(client.BeginTransaction(), client.ProduceSync(tb.Context(), rec).FirstErr()); err != nil {
		tb.Fatal(err)
	}
	return func(how kgo.TransactionEndTry) {
		tb.Helper()
		if err := client.EndTransaction(tb.Context(), how); err != nil {
			tb.Fatal(err)
		}
	}
}

package withbrokers_test

import (
	"crypto/rand"
	"database/sql"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqs"
)

func onKafka(t *testing.T, _ *sql.DB) transport.Transport {
	settings := kafka.Driver().(*kafka.Settings)
	settings.Brokers = strings.Split(testlevel.Server(t, "SEAMBUS_TEST_KAFKA_BROKERS"), ",")
	settings.Prefix = rand.Text() + "-"
	settings.Create = &kafka.TopicSettings{Partitions: 2}
	settings.CommitInterval = 10 * time.Millisecond
	tr, err := settings.Open(t.Context(), transport.Needs{})
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

func onSQS(t *testing.T, _ *sql.DB) transport.Transport {
	first, _, _ := strings.Cut(testlevel.Server(t, "SEAMBUS_TEST_SQS_ENDPOINT"), ",")
	endpoint := first[strings.Index(first, "=")+1:] // without the emulator's name
	web := &http.Client{Transport: new(http.Transport)}
	t.Cleanup(web.CloseIdleConnections)
	client := awssqs.NewFromConfig(aws.Config{
		Region: "us-east-1", HTTPClient: web, BaseEndpoint: &endpoint, Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
	})
	tr, err := sqs.New(client, sqs.WithPrefix(rand.Text()+"-"), sqs.WithCreate(), sqs.WithSoleGroup("billing"), sqs.WithLongPoll(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

func TestLostEventsOnKafkaAreToldFromWaitingOnesAndRepaired(t *testing.T) {
	t.Parallel()
	verifytest.NewScene(t, dialecttest.SQLite(t), onKafka).LoseAndRepair()
}

func TestARepairOnSQSGivesAllThatTheGroupLacks(t *testing.T) {
	t.Parallel()
	s := verifytest.NewScene(t, dialecttest.SQLite(t), onSQS)
	s.Start()
	s.Publish("a1")
	s.Applied("a1")
	s.Stop()
	s.Publish("a2! a3 b1")
	s.Repair(verifytest.Signed, "waiting Applied=1 Unknown=3 Repaired=3")
	s.Start()
	s.Publish("a4 b2")
	s.Applied("a1 a2 a3 a4 b1 b2")
	s.Want("complete Applied=6")
}

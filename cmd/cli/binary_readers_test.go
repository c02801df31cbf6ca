package cli

import (
	"context"
	"encoding/json"
	"net/http"
	neturl "net/url"
	"os"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/config"
)

// readers asks the broker itself for the groups, consumers or queues of the command's service.
func (b builtCommand) readers(stack *config.Stack) (names []string) {
	b.Helper()
	switch b.transport {
	case "sql":
		names = b.column(stack, "SELECT DISTINCT grp FROM seambus_log_positions")
	case "watermill-sql":
		names = b.column(stack, "SELECT tablename FROM pg_tables WHERE schemaname = current_schema()")
	case "kafka", "watermill-kafka":
		names = b.kafkaGroups()
	case "nats":
		names = b.natsConsumers()
	case "rabbitmq":
		names = b.rabbitQueues()
	default:
		client := sqs.New(sqs.Options{Region: "eu-west-1", BaseEndpoint: new(os.Getenv("SEAMBUS_SQS_ENDPOINT")), Credentials: testCredentials})
		queues, err := client.ListQueues(b.Context(), &sqs.ListQueuesInput{QueueNamePrefix: &b.prefix})
		succeeds(b, err)
		names = queues.QueueUrls
	}
	slices.Sort(names)
	return names
}

var testCredentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
	return aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"}, nil
})

func (b builtCommand) column(stack *config.Stack, query string) (values []string) {
	b.Helper()
	rows, err := stack.DB("main").QueryContext(b.Context(), query)
	succeeds(b, err)
	defer rows.Close()
	for rows.Next() {
		values = append(values, "")
		succeeds(b, rows.Scan(&values[len(values)-1]))
	}
	succeeds(b, rows.Err())
	return values
}

func (b builtCommand) kafkaGroups() []string {
	b.Helper()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(strings.Split(os.Getenv("SEAMBUS_KAFKA_BROKERS"), ",")...))
	succeeds(b, err)
	defer admin.Close()
	groups, err := admin.ListGroups(b.Context())
	succeeds(b, err)
	return slices.DeleteFunc(groups.Groups(), func(name string) bool { return !strings.Contains(name, b.prefix) })
}

func (b builtCommand) natsConsumers() (names []string) {
	b.Helper()
	conn, err := nats.Connect(os.Getenv("SEAMBUS_NATS_SERVERS"))
	succeeds(b, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	succeeds(b, err)
	stream, err := js.Stream(b.Context(), "seambus_"+b.prefix+"orders")
	succeeds(b, err)
	consumers := stream.ConsumerNames(b.Context())
	for name := range consumers.Name() {
		names = append(names, name)
	}
	succeeds(b, consumers.Err())
	return names
}

// rabbitQueues returns the queues that are bound to an exchange of the service.
func (b builtCommand) rabbitQueues() (names []string) {
	b.Helper()
	server, err := neturl.Parse(os.Getenv("SEAMBUS_TEST_RABBITMQ_URL"))
	succeeds(b, err)
	req, err := http.NewRequestWithContext(b.Context(), http.MethodGet, os.Getenv("SEAMBUS_TEST_RABBITMQ_MANAGEMENT")+"/api/bindings/%2F", http.NoBody)
	succeeds(b, err)
	req.URL.User, req.Close = server.User, true
	resp, err := http.DefaultClient.Do(req)
	succeeds(b, err)
	defer resp.Body.Close()
	var bindings []struct{ Source, Destination string }
	succeeds(b, json.NewDecoder(resp.Body).Decode(&bindings))
	for _, one := range bindings {
		if strings.Contains(one.Source, b.prefix) {
			names = append(names, one.Destination)
		}
	}
	return names
}

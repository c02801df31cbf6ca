package scenarios_test

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/examples/redis/redisdriver"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
)

// broker is a column of the table.
type broker struct {
	name   string
	driver transport.Driver
	setUp  func(w *world) // sets w.url and w.transport
}

var brokers = []broker{
	{"sql", sqllog.Driver, onSQL},
	{"Kafka", kafkaDriver, onKafka},
	{"NATS", nats.Driver, onNATS},
	{"RabbitMQ", rabbitmq.Driver, onRabbitMQ},
	{"SQS", sqs.Driver, onSQS},
	{"SNS", sqs.Driver, onSNS},
	{pubSub, redisdriver.Driver, onRedis},
}

// onSQL gives the broker a database of its own, so that a process can lose the broker alone.
func onSQL(w *world) {
	w.url = dialecttest.Postgres(w.t).DSN
	w.transport = settings{"database": "broker"}
	w.file["databases"].(settings)["broker"] = settings{"url": w.proxiedURL(w.url)}
}

func onKafka(w *world) {
	w.url = testlevel.Server(w.t, "SEAMBUS_TEST_KAFKA_DEFAULT_BROKERS")
	w.transport = settings{"brokers": []string{w.proxied(w.url)}, "prefix": w.prefix}
}

// kafkaDriver always dials the proxy. Otherwise the client would use the address that Kafka advertises.
func kafkaDriver() transport.Settings {
	s := kafka.Driver().(*kafka.Settings)
	s.ClientOptions = append(s.ClientOptions, kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, os.Getenv(addressVariable(0)))
	}))
	return s
}

func onNATS(w *world) {
	w.url = testlevel.Server(w.t, "SEAMBUS_NATS_SERVERS")
	w.transport = settings{"servers": []string{w.proxied(w.url)}, "prefix": w.prefix}
}

var awsSeed = flag.Uint64("aws-seed", 0, "the seed of the fake of SQS and SNS; 0 takes a random one")

// awsDelay stands for each delay that AWS documents as "up to 60 seconds".
const awsDelay = 5 * time.Second

// onSQS gives the case a fake of its own, which takes bad choices wherever AWS may choose.
func onSQS(w *world) {
	seed := cmp.Or(*awsSeed, rand.Uint64())
	w.t.Logf("-aws-seed=%d", seed)
	server := httptest.NewServer(fakeaws.NewSeeded(seed, awsDelay))
	w.t.Cleanup(server.Close)
	w.url = server.URL
	w.transport = settings{"region": fakeaws.Region, "endpoint": w.proxiedURL(w.url), "prefix": w.prefix}
	w.env = append(w.env, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_EC2_METADATA_DISABLED=true")
}

func onSNS(w *world) {
	onSQS(w)
	w.transport["fanout"] = "sns"
}

// awsConfig is for the test's own clients of SQS and SNS. They repeat calls that the fake refuses
// for a short time. The SDK's random pauses may all fit into the second in which a new queue is unknown.
func awsConfig(w *world) aws.Config {
	return aws.Config{Region: fakeaws.Region, BaseEndpoint: &w.url, Credentials: aws.AnonymousCredentials{}, Retryer: func() aws.Retryer {
		patient := retry.NewStandard(func(o *retry.StandardOptions) {
			o.MaxAttempts = 6
			o.Backoff = retry.BackoffDelayerFunc(func(int, error) (time.Duration, error) { return time.Second, nil })
		})
		return retry.AddWithErrorCodes(patient, "AWS.SimpleQueueService.NonExistentQueue")
	}}
}

func snsTopicARN(w *world, topic string) *string {
	return new("arn:aws:sns:" + fakeaws.Region + ":000000000000:" + w.prefix + topic + ".fifo")
}

func onRabbitMQ(w *world) {
	w.url = testlevel.Server(w.t, "SEAMBUS_TEST_RABBITMQ_DEFAULT_URL")
	w.management = testlevel.Server(w.t, "SEAMBUS_TEST_RABBITMQ_DEFAULT_MANAGEMENT")
	u, err := url.Parse(w.url)
	must(w.t, err)
	password, _ := u.User.Password()
	w.env = append(w.env, "TEST_PASSWORD="+password)
	w.transport = settings{
		"servers": []string{w.proxied(u.Host)}, "management": w.proxiedURL(w.management),
		"user": u.User.Username(), "password": "${env:TEST_PASSWORD}", "prefix": w.prefix, "tls": false,
	}
	w.t.Cleanup(func() { // idle quorum queues cost processor time
		for _, kind := range []string{"queues", "exchanges"} {
			var all []struct{ Name string }
			must(w.t, json.Unmarshal(w.manage(http.MethodGet, kind+"/%2F?disable_stats=true&columns=name", ""), &all))
			for _, one := range all {
				if strings.HasPrefix(one.Name, w.prefix) {
					w.manage(http.MethodDelete, kind+"/%2F/"+url.PathEscape(one.Name), "")
				}
			}
		}
	})
}

// manage calls RabbitMQ's management API, and returns the answer. The path follows /api/.
func (w *world) manage(method, path, body string) []byte {
	w.t.Helper()
	u, err := url.Parse(w.url)
	must(w.t, err)
	code, answer, err := call(method, strings.Replace(w.management, "//", "//"+u.User.String()+"@", 1)+"/api/"+path, body)
	if err != nil || code >= http.StatusBadRequest {
		w.t.Fatalf("%s %s: %d %s %v", method, path, code, answer, err)
	}
	return []byte(answer)
}

// call makes an HTTP request. It also works during the cleanup of a test.
func call(method, address, body string) (code int, answer string, err error) {
	request, err := http.NewRequestWithContext(context.Background(), method, address, strings.NewReader(body))
	if err != nil {
		return 0, "", fmt.Errorf("make the request: %w", err)
	}
	request.Close = true
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

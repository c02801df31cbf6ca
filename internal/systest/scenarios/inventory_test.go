package scenarios_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// inventories list the topics, groups and queues of a world in order. They use the brokers' own tools.
var inventories = map[string]func(*world) []string{
	"sql": listOnSQL, "Kafka": listOnKafka, "NATS": listOnNATS, "RabbitMQ": listOnRabbitMQ, "SQS": listOnSQS, "SNS": listOnSQS,
}

func listOnSQL(w *world) []string {
	db := dialecttest.Database{Name: w.database.Name, Driver: w.database.Driver, DSN: w.url}.Open(w.t)
	var names string
	must(w.t, db.QueryRowContext(w.t.Context(), `SELECT string_agg(topic || '/' || grp, ' ' ORDER BY topic, grp) FROM seambus_log_groups`).Scan(&names))
	return strings.Fields(names)
}

func listOnKafka(w *world) []string {
	client, err := kgo.NewClient(kgo.SeedBrokers(w.url))
	must(w.t, err)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(w.t.Context())
	must(w.t, err)
	groups, err := kadm.NewClient(client).ListGroups(w.t.Context())
	must(w.t, err)
	return w.own(append(topics.Names(), groups.Groups()...))
}

// listOnNATS leaves out the consumers that the server deletes when their process has gone.
func listOnNATS(w *world) (names []string) {
	js, _ := jetStreamOf(w)
	streams := js.StreamNames(w.t.Context())
	for name := range streams.Name() {
		names = append(names, name)
	}
	must(w.t, streams.Err())
	for _, name := range w.own(slices.Clone(names)) {
		stream, err := js.Stream(w.t.Context(), name)
		must(w.t, err)
		consumers := stream.ListConsumers(w.t.Context())
		for consumer := range consumers.Info() {
			if consumer.Config.InactiveThreshold == 0 {
				names = append(names, name+"/"+consumer.Name)
			}
		}
		must(w.t, consumers.Err())
	}
	bucket, err := js.Stream(w.t.Context(), "KV_seambus_groups")
	must(w.t, err)
	const groups = "$KV.seambus_groups.*.*"                                      // and not the notes of their members
	info, err := bucket.Info(w.t.Context(), jetstream.WithSubjectFilter(groups)) // Keys may miss a key that changes
	must(w.t, err)
	return w.own(slices.AppendSeq(names, maps.Keys(info.State.Subjects)))
}

func listOnRabbitMQ(w *world) (names []string) {
	for _, kind := range []string{"queues", "exchanges"} {
		var all []struct{ Name string }
		must(w.t, json.Unmarshal(w.manage(http.MethodGet, kind+"/%2F?disable_stats=true&columns=name", ""), &all))
		for _, one := range all {
			names = append(names, one.Name)
		}
	}
	return w.own(names)
}

func listOnSQS(w *world) []string {
	queues, err := sqs.NewFromConfig(awsConfig(w)).ListQueues(w.t.Context(), &sqs.ListQueuesInput{QueueNamePrefix: &w.prefix})
	must(w.t, err)
	return w.own(queues.QueueUrls)
}

// own sorts names, and removes those of other tests.
func (w *world) own(names []string) []string {
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, w.prefix) })
}

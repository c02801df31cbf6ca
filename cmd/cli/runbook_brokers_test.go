package cli

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// These tests run in real time, so the long call is only seconds old.

// onRealBrokers runs steps with the URL of each broker. Only make soak has those that always does not list:
// on RabbitMQ and SQS, verify waits ten seconds for the long call after each step.
func onRealBrokers(t *testing.T, always []string, steps func(t *testing.T, broker string)) {
	t.Parallel()
	for name, url := range map[string]func(*testing.T) string{
		"kafka": func(t *testing.T) string { return "kafka://" + testlevel.Server(t, "SEAMBUS_KAFKA_BROKERS") + "?" },
		"nats":  func(t *testing.T) string { return "nats://" + testlevel.Server(t, "SEAMBUS_NATS_SERVERS") + "?" },
		"rabbitmq": func(t *testing.T) string {
			testlevel.Server(t, "SEAMBUS_TEST_RABBITMQ_URL")
			return rabbitURL(t) + "&"
		},
		"sns": func(t *testing.T) string {
			return "sqs://eu-west-1?fanout=sns&long_poll=1s&endpoint=" + untilCleanup(t, sqsEndpoint(t)) + "&"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !slices.Contains(always, name) {
				testlevel.Soak(t)
			}
			steps(t, fmt.Sprintf("%sprefix=r%x-", url(t), rand.Uint64()))
		})
	}
}

func inRealTime(t *testing.T, broker string) *runbook {
	r := newServices(t, broker)
	r.configure("billing", "defaults: {timeout: 20m}", "drain_timeout: 1s")
	return r
}

func busyInRealTime(t *testing.T, broker string) *runbook {
	r := inRealTime(t, broker)
	r.create(shopAndBilling)
	r.start("billing")
	r.start("shop")
	r.busy()
	return r
}

func TestRunbooksForAFirstStartARolloutAndANewGroupOnBrokers(t *testing.T) {
	testlevel.Nightly(t)
	onRealBrokers(t, []string{"rabbitmq"}, func(t *testing.T, broker string) {
		r := inRealTime(t, broker)
		r.firstStart()
		r.rollOut()
		r.addGroup()
	})
}

func TestRunbookForAChangeToEachBroker(t *testing.T) {
	testlevel.Nightly(t)
	onRealBrokers(t, []string{"nats"}, func(t *testing.T, broker string) {
		r := busyInRealTime(t, "sql://log?partitions=4")
		r.turnTo("Move a topic")
		r.moveTopic(broker)
	})
}

func TestRunbooksForABrokerThatIsDown(t *testing.T) {
	t.Parallel()
	testlevel.Nightly(t)
	network := newWire(t, testlevel.Server(t, "SEAMBUS_NATS_SERVERS"))
	r := busyInRealTime(t, fmt.Sprintf("nats://%s?prefix=r%x-", network.address, rand.Uint64()))
	network.cut()
	r.turnTo("The status is unknown")
	r.next(exitWrong, "wrong")
	r.turnTo("The broker is down")
	r.ask("step 1", "unreachable", checkFails, createFails)
	r.record("a2")
	network.heal()
	r.publish("b2")
	r.consume("a1 a2 b1 b2")
	r.ask("steps 2 and 3")
}

func TestRunbookForMorePartitions(t *testing.T) {
	t.Parallel()
	testlevel.Soak(t)
	address, prefix := testlevel.Server(t, "SEAMBUS_KAFKA_BROKERS"), fmt.Sprintf("r%x-", rand.Uint64())
	r := busyInRealTime(t, "kafka://"+address+"?create.partitions=2&prefix="+prefix)
	r.turnTo("Add partitions")
	r.stop("shop")
	r.ask("step 1")
	r.endCall()
	r.consume("a1 b1 x1")
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	r.must(err)
	defer client.Close()
	added, err := kadm.NewClient(client).CreatePartitions(t.Context(), 1, prefix+"orders")
	r.must(err)
	r.must(added.Error())
	r.ask("steps 2 and 3")
	r.start("shop")
	r.publish("a2 b2")
	r.consume("a1 a2 b1 b2 x1")
	r.ask("steps 4 and 5")
}

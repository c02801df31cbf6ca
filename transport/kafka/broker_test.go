package kafka_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// ownBrokers is a real cluster for one test, which may kill its brokers.
type ownBrokers struct {
	*cluster
	nodes []*node
}

// node is one broker process.
type node struct {
	dir, conf string
	address   string
	cmd       *exec.Cmd
	out       *bytes.Buffer
	service   string
}

// serviceVar is the script that has Kafka's jars.
const serviceVar = "SEAMBUS_TEST_KAFKA_SERVICE"

const nodeProperties = `process.roles=broker,controller
node.id=%[1]d
controller.quorum.voters=%[4]s
listeners=PLAINTEXT://%[2]s,CONTROLLER://%[3]s
advertised.listeners=PLAINTEXT://%[2]s
controller.listener.names=CONTROLLER
log.dirs=%[5]s
auto.create.topics.enable=false
default.replication.factor=%[6]d
min.insync.replicas=%[7]d
offsets.topic.num.partitions=4
offsets.topic.replication.factor=%[6]d
transaction.state.log.replication.factor=%[6]d
transaction.state.log.min.isr=%[7]d
group.min.session.timeout.ms=500
group.initial.rebalance.delay.ms=0
broker.session.timeout.ms=3000
broker.heartbeat.interval.ms=500
`

// startBrokers starts n brokers, each a controller too. They are killed at the end of the test.
// Outside make soak it skips the test.
func startBrokers(t *testing.T, n int) *ownBrokers {
	t.Helper()
	testlevel.Soak(t)
	service := testlevel.Server(t, serviceVar)
	all := &ownBrokers{cluster: new(cluster)}
	var voters []string
	for i := range n {
		nd := &node{dir: t.TempDir(), address: freeAddress(t), service: service, out: new(bytes.Buffer)}
		nd.conf = filepath.Join(nd.dir, "server.properties")
		all.nodes, all.brokers = append(all.nodes, nd), append(all.brokers, nd.address)
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, freeAddress(t)))
	}
	for i, nd := range all.nodes {
		_, controller, _ := strings.Cut(voters[i], "@")
		conf := fmt.Sprintf(nodeProperties, i+1, nd.address, controller, strings.Join(voters, ","), filepath.Join(nd.dir, "data"), n, (n+1)/2)
		if err := os.WriteFile(nd.conf, []byte(conf), 0o600); err != nil {
			t.Fatal(err)
		}
		format := exec.Command(service, "tool", "kafka.tools.StorageTool", "format", "-t", "c2VhbWJ1c3NlYW1idXNzZQ", "-c", nd.conf)
		if out, err := format.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	t.Cleanup(func() {
		for _, nd := range all.nodes {
			nd.kill()
			if t.Failed() {
				t.Logf("%s said:\n%s", nd.address, tail(nd.out.String(), 2000))
			}
		}
	})
	for _, nd := range all.nodes {
		nd.start(t)
	}
	withAdmin(t, all.cluster)
	await.That(t, "all brokers are there", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		found, err := all.admin.ListBrokers(ctx)
		return err == nil && len(found) == n
	})
	return all
}

func (nd *node) start(t *testing.T) {
	t.Helper()
	nd.cmd = exec.Command(nd.service, "tool", "kafka.Kafka", nd.conf) // the script replaces itself by the broker
	nd.cmd.Env = append(os.Environ(), "JAVA_TOOL_OPTIONS=-Xmx320m -XX:+UseSerialGC -XX:TieredStopAtLevel=1")
	nd.cmd.Stdout, nd.cmd.Stderr = nd.out, nd.out
	if err := nd.cmd.Start(); err != nil {
		t.Fatal(err)
	}
}

// kill ends the process as kill -9 does.
func (nd *node) kill() {
	if nd.cmd != nil {
		_ = nd.cmd.Process.Kill()
		_ = nd.cmd.Wait()
		nd.cmd = nil
	}
}

// replicated makes a topic with a replica on every broker.
func (b *ownBrokers) replicated(t *testing.T, partitions int32) string {
	t.Helper()
	name := unique("t")
	await.That(t, "the topic is made", func() bool {
		resp, err := b.admin.CreateTopic(t.Context(), partitions, int16(len(b.nodes)), nil, name)
		return err == nil && resp.Err == nil
	})
	return name
}

// inSync reports whether all replicas of topic have all records, so that a broker can be killed.
func (b *ownBrokers) inSync(topic string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	details, err := b.admin.ListTopics(ctx, topic, "__consumer_offsets")
	if err != nil || len(details) == 0 {
		return false
	}
	for _, topic := range details {
		for _, p := range topic.Partitions {
			if len(p.ISR) < len(b.nodes) {
				return false
			}
		}
	}
	return true
}

// portsTried counts the ports that freeAddress has tried. No two brokers get the same one, because a
// broker does not listen before its start and during a restart.
var portsTried atomic.Int64

// freeAddress returns an address with a port that neither outgoing connections nor the tests of NATS
// use. So a broker can use it again after a restart.
func freeAddress(t *testing.T) string {
	t.Helper()
	for {
		address := fmt.Sprintf("127.0.0.1:%d", 15000+(int64(os.Getpid())*100+portsTried.Add(1))%5000)
		if l, err := net.Listen("tcp", address); err == nil {
			l.Close()
			return address
		}
	}
}

func tail(s string, n int) string { return s[max(0, len(s)-n):] }

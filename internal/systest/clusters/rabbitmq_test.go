package clusters

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

const (
	rabbitPassword = "secret" // as in scripts/services-rabbitmq
	// rabbitAlarm is in the problem that Health reports during an alarm.
	rabbitAlarm = "low on memory"
)

var (
	postgresRabbit = layout{engine: postgres, transport: "RabbitMQ"}
	mariadbRabbit  = layout{engine: mariadb, transport: "RabbitMQ"}
)

func rabbitCases() []testCase {
	return []testCase{
		{fault{name: "the leader of a queue is killed", cause: killQueueLeader}, postgresRabbit},
		{fault{name: "the active consumer is killed", cause: killActiveConsumer}, mariadbRabbit},
		{fault{name: "a consumer restarts 30 times during a backlog", cause: restartDuringBacklog, unseen: true, round: large}, postgresRabbit},
		{fault{name: "a node has a memory alarm", cause: raiseMemoryAlarm, health: rabbitAlarm}, mariadbRabbit},
	}
}

// rabbitCluster has three nodes. Each case has its own, because it kills or blocks them.
type rabbitCluster struct {
	servers
	addresses  string
	management []string // host:port of each node
}

func (w *world) startRabbitMQ() {
	w.rabbit.servers = newServers(w.t)
	w.rabbit.up("rabbitmq-cluster")
	w.rabbit.addresses = w.rabbit.variable("rabbitmq-cluster", "SEAMBUS_TEST_RABBITMQ_CLUSTER")
	w.rabbit.management = strings.Split(w.rabbit.variable("rabbitmq-cluster", "SEAMBUS_TEST_RABBITMQ_CLUSTER_MANAGEMENT"), ",")
}

// url returns "" if the case has no cluster.
func (c rabbitCluster) url() string {
	if c.addresses == "" {
		return ""
	}
	return "rabbitmq://seambus:${env:RABBITMQ_PASSWORD}@" + c.addresses + "?tls=false&create=true&management=http://" + c.management[0]
}

func (c rabbitCluster) command(args ...string) {
	run(c.t, c.script("services-rabbitmq-cluster", args...))
}

// killQueueLeader starts the node again after events flow without it. So the node must also catch up.
func killQueueLeader(w *world) {
	leader := w.queueLeader(3)
	w.rabbit.command("crash", strings.TrimSuffix(strings.TrimPrefix(leader, "rabbit"), "@localhost"))
	w.isBack()
	w.awaitFlow()
	w.await("another node leads the queue", func() bool { return w.queueLeader(2) != leader })
	w.rabbit.command("up")
	w.notef("%s was killed and is back, %s leads", leader, w.queueLeader(3))
}

// queueLeader returns the node that leads the queue of the group single. It waits until that many
// of the queue's replicas are online.
func (w *world) queueLeader(online int) string {
	var queue struct {
		Leader string
		Online []string
	}
	shows := func(address string) bool {
		url := "http://seambus:" + rabbitPassword + "@" + address + "/api/queues/%2F/orders_single"
		request, err := http.NewRequestWithContext(w.t.Context(), http.MethodGet, url, http.NoBody)
		check(w.t, err)
		answer, err := (&http.Client{Timeout: probePeriod}).Do(request)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		queue.Online = nil
		return json.NewDecoder(answer.Body).Decode(&queue) == nil && len(queue.Online) == online && slices.Contains(queue.Online, queue.Leader)
	}
	w.await("the queue has a leader and its replicas", func() bool { return slices.ContainsFunc(w.rabbit.management, shows) })
	return queue.Leader
}

// killActiveConsumer kills a process while its handlers run and more events wait in it. The other
// process stands by until then.
func killActiveConsumer(w *world) {
	w.stop(consumer)
	active := w.startSlowConsumer()
	w.startOne(consumer, "consumer2", nil)
	w.await("the active consumer has a backlog", func() bool { return w.waitingEvents() >= 4*keysOfAProducer })
	w.kill(active)
	w.isBack()
}

// restartDuringBacklog returns the same messages to their queue 30 times. With its default delivery
// limit, RabbitMQ 4 deletes a message after 20. Every third stop is clean, and lets the running
// handlers finish.
func restartDuringBacklog(w *world) {
	const backlog = 500 // more than the clean stops finish, and less than a consumer prefetches
	w.stop(consumer)
	applied := w.appliedEvents()
	w.await("the group has a backlog", func() bool { return w.waitingEvents() >= backlog })
	for n := range 30 {
		if p := w.startSlowConsumer(); n%3 == 0 {
			w.shutDown(p)
		} else {
			w.kill(p)
		}
	}
	finished := w.appliedEvents() - applied
	w.notef("%d events were applied during the restarts, %d wait", finished, w.waitingEvents())
	if finished >= backlog {
		w.t.Error("no event has waited through all restarts, so the fault has not happened")
	}
	w.isBack()
	w.start(consumer)
	w.await("the backlog is handled", func() bool {
		handled := w.waitingEvents() < 4*keysOfAProducer
		return !w.redriveAfterCrashes() && handled
	})
}

// redriveAfterCrashes reports whether there were dead letters. Each kill comes during a call, so the bus cannot
// tell the called events from ones that kill their process. No letter may have another cause.
func (w *world) redriveAfterCrashes() bool {
	if w.parked("dead") == 0 {
		return false
	}
	if n := w.db.primary.count(`SELECT count(*) FROM seambus_parked WHERE state = 'dead' AND reason NOT LIKE '%has crashed 4 times%'`); n > 0 {
		w.t.Fatalf("%d dead letters have another cause than crashes", n)
	}
	run(w.t, w.seambus("deadletter", "redrive", "--config", w.file(consumer), "--topic", "orders", "--by", operator, "--why", w.name))
	w.notef("the dead letters of the crashes are redriven")
	return true
}

// startSlowConsumer returns when a handler has begun, so the process is the active consumer.
func (w *world) startSlowConsumer() *process {
	p := w.launch(consumer, "consumer1", []string{"SERVICE_SLOW=true"})
	w.awaitLine(p, "service: slow handler begins")
	return p
}

func (w *world) kill(p *process) {
	check(w.t, p.cmd.Process.Kill())
	_ = p.cmd.Wait() // it reports the signal
}

func (w *world) appliedEvents() int {
	return w.db.primary.count(`SELECT count(*) FROM effects WHERE owner = 'single'`)
}

// waitingEvents counts the events that are published, but not applied in the group single.
func (w *world) waitingEvents() int {
	return w.db.primary.count(`SELECT count(*) FROM seambus_outbox WHERE published_at IS NOT NULL`) - w.appliedEvents()
}

// raiseMemoryAlarm lowers the limit of one node. All nodes then block their publishers. The alarm
// lasts longer than a relay's lease and a publisher's wait for confirms.
func raiseMemoryAlarm(w *world) {
	w.rabbit.command("ctl", "2", "set_vm_memory_high_watermark", "0")
	w.await("Health reports the alarm", func() bool {
		return slices.ContainsFunc(w.problems(), func(problem string) bool { return strings.Contains(problem, rabbitAlarm) })
	})
	await.Work(30 * time.Second)
	if w.db.primary.count(`SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL`) < 4*keysOfAProducer {
		w.t.Error("few events wait in the outbox, so the fault has not happened")
	}
	w.rabbit.command("ctl", "2", "set_vm_memory_high_watermark", "0.6")
}

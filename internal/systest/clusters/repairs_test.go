package clusters

import (
	"encoding/json"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/systest/model"
)

// separateBroker gives the transport sql a database that a restore or a failover does not affect.
func separateBroker(w *world) {
	if w.transport != "sql" {
		return
	}
	w.events = w.dbOf[producer]
	if w.only == producer {
		w.events = w.dbOf[consumer]
	}
	w.events.primary.exec(`CREATE DATABASE events`)
	w.transports = "transport: sql://events"
}

func countVersions(w *world) {
	separateBroker(w)
	w.variables = []string{"SERVICE_VERSIONS=true"}
}

// countIDs lets ids repeat. The checker knows the events by the unique names in their payloads.
func countIDs(w *world) {
	countVersions(w)
	w.variables = append(w.variables, "SERVICE_COUNTED_IDS=true")
	w.addFacts = func(h *model.History) {
		var id, name string
		names := map[string]string{}
		const query = `SELECT event_id, convert_from(payload, 'UTF8')::json->>'id' FROM seambus_outbox`
		w.db.primary.each(query, func() { names[id] = name }, &id, &name)
		for i, r := range h.End.Records {
			h.End.Records[i].ID = names[r.ID]
		}
	}
}

// restore stops the role's processes, and gives them an earlier state of their database. A replica
// that gets no more changes is the backup.
func (w *world) restore(r role) {
	d := w.db
	committed := d.primary.committed()
	w.await("the replica has caught up", func() bool { return d.replica.committed() >= committed })
	d.replica.exec(d.engine.detach...)
	if w.hasSaga() {
		w.outdateBackupOfSaga()
	} else {
		w.awaitFlow()
	}
	w.stop(r)
	before := d.primary.committed()
	d.do("down", d.engine.server)
	if w.promote() >= before {
		w.t.Fatal("the backup lacks nothing")
	}
}

func restoreConsumer(w *world) {
	w.restore(consumer)
	w.try(`seambus verify --config shop.yaml --config billing.yaml --repair --dry-run`).exits(exitMissing)
	w.operate(`seambus verify --config shop.yaml --config billing.yaml --repair --by ada --why 'billing was restored'`)
	w.isBack()
	w.start(consumer)
	if w.hasSaga() && w.onSQS() {
		w.repairDroppedDeadlines()
	}
	if w.onSQS() {
		w.awaitFlow() // until the group has caught up, verify says unknown
	}
	w.operate(`seambus verify --config shop.yaml --config billing.yaml`)
}

func restoreProducer(w *world) {
	w.restore(producer)
	restored := time.Now()
	var r report
	found := w.try(`seambus verify --config shop.yaml --config billing.yaml --json --ids 1000000`).exits(exitMissing)
	check(w.t, json.Unmarshal([]byte(found.stdout), &r))
	for _, g := range r.Groups {
		if len(g.OrphanEvents) == 0 {
			w.t.Errorf("verify lists no orphan of %s", g.Group)
		}
	}
	w.start(producer)
	w.awaitFlow() // so the counters have passed their lost values
	w.try(`seambus verify --config shop.yaml --config billing.yaml --repair --by ada --why 'shop was restored'`).exits(0, exitMissing)
	w.operate(`seambus deadletter list --config billing.yaml --stale`).prints("stale")
	w.isBack()
	w.operate(`seambus deadletter redrive --config billing.yaml --stale --topic orders --by ada --why 'shop was restored'`)
	w.operate(`seambus verify --config shop.yaml --config billing.yaml --since 2026-01-31T08:00:00Z`, since(restored))
}

func since(t time.Time) string { return "--since=" + t.UTC().Format(time.RFC3339Nano) }

func repairAfterFailover(w *world) {
	failOverWithLoss(w)
	w.awaitFlow() // so later events have overtaken the lost ones
	w.try(`seambus verify --config shop.yaml --config billing.yaml --repair --by ada --why failover`).exits(exitMissing)
	w.isBack()
	w.operate(`seambus verify --config shop.yaml --config billing.yaml --repair --out-of-order --by ada --why failover`)
}

func repairAfterBrokerLoss(w *world) {
	w.stop(consumer)
	w.awaitPublished()
	if w.onSQS() {
		w.deleteQueues()
	} else {
		w.events.primary.exec(`DROP DATABASE events WITH (FORCE)`, `CREATE DATABASE events`)
		run(w.t, w.migration(consumer))
	}
	behindSNS := w.transport == "SQS"
	if behindSNS {
		w.deploy(producer, "SEAMBUS_OUTBOXES_DEFAULT_RELAY=false")
	}
	w.operate(`seambus create --config shop.yaml --config billing.yaml`)
	usual := w.transports
	if !w.onSQS() { // the new log has another ID
		w.transports += "\ntopics: {orders: {transport: sql, force: true}}"
		w.configure(consumer)
	}
	forced := w.transports != usual
	if behindSNS || forced {
		w.deploy(producer)
	}
	w.awaitPublished()
	w.operate(`seambus verify --config shop.yaml --config billing.yaml --repair --by ada --why 'the broker lost its data'`)
	if w.parked("ready", "held") == 0 {
		w.t.Fatal("the repair has found nothing")
	}
	w.isBack()
	w.start(consumer)
	w.operate(`seambus verify --config shop.yaml --config billing.yaml`)
	if forced {
		w.awaitFlow()
		w.transports = usual
		w.deploy(producer)
		w.deploy(consumer)
	}
}

func (w *world) deleteQueues() {
	client := sqs.New(sqs.Options{Region: "eu-west-1", BaseEndpoint: &w.sqs, Credentials: credentials.NewStaticCredentialsProvider("test", "test", "")})
	queues, err := client.ListQueues(w.t.Context(), &sqs.ListQueuesInput{QueueNamePrefix: new(w.prefix())})
	check(w.t, err)
	if len(queues.QueueUrls) != len(w.groups) {
		w.t.Fatalf("the queues are %q, want one for each of %q", queues.QueueUrls, w.groups)
	}
	for _, url := range queues.QueueUrls {
		_, err := client.DeleteQueue(w.t.Context(), &sqs.DeleteQueueInput{QueueUrl: &url})
		check(w.t, err)
	}
}

// awaitPublished waits until the relays have published about one more transaction of each key.
func (w *world) awaitPublished() {
	published := func() int {
		return w.dbOf[producer].primary.count(`SELECT count(published_at) FROM seambus_outbox`)
	}
	before := published()
	w.await("the relays publish", func() bool { return published() >= before+4*keysOfAProducer })
}

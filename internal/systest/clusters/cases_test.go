package clusters

import (
	"fmt"
	"slices"
	"time"
)

// Events must flow again within recovery after the infrastructure is back. A case may add the
// other two, which are default settings.
const (
	recovery       = 30 * time.Second
	handlerTimeout = 30 * time.Second
	sessionTimeout = 45 * time.Second
)

// outageReturn is the longest time for which an event goes back to the broker during an outage.
const outageReturn = 25 * time.Second

// fault says what happens to the infrastructure, and what may follow from it.
type fault struct {
	name string
	// cause returns when the infrastructure is back, or calls world.isBack at that time.
	cause func(*world)
	round round
	// prepare changes the world before its files are written. It may be nil.
	prepare func(*world)

	replica bool
	// watchers is true if the consumers also use bus.Watch. The fault must be a failover of their database.
	watchers bool
	// queues is true if the services also use pgxoutbox.Send and pgxbus.Writes, where they run on PostgreSQL.
	queues bool
	// only is the role whose database has the fault. Default: both roles share one database.
	only role

	// grace is added to recovery.
	grace                   time.Duration
	lost, orphans, disorder harm
	// health is a regular expression for what Bus.Health must report.
	health string
	// outage is true if the database is away for long. The log then has only a few lines about it.
	outage bool
	// unseen is true if the broker leaves the waiting events with a frozen process for 30 s or more.
	// No other process knows of that stall. It is also true if the runbook stops all consumers that long.
	unseen bool
	// reusesIDs is true if two events have one id. The ids that verify lists then cannot be compared.
	reusesIDs bool
}

// harm says whether something that Seambus cannot prevent follows from a fault.
type harm int

const (
	never harm = iota
	possible
	certain
)

// The cases of a round run side by side, unless the round is alone.
type round int

const (
	ordinary round = iota
	large          // these keep the processors busy
	alone          // these must work off a backlog within recovery, and need all processors for that
	last           // these measure short waits, or disturb the Kafka cluster
)

type layout struct {
	engine    *engine
	transport string
	pooler    bool
}

// plainSQS has one group for a topic. The transport "SQS" is behind SNS.
const plainSQS = "SQS without SNS"

func (l layout) onSQS() bool { return l.transport == "SQS" || l.transport == plainSQS }

var (
	postgresSQL   = layout{engine: postgres, transport: "sql"}
	postgresKafka = layout{engine: postgres, transport: "Kafka"}
	postgresSQS   = layout{engine: postgres, transport: "SQS"}
	postgresPlain = layout{engine: postgres, transport: plainSQS}
	pgbouncerSQL  = layout{engine: postgres, transport: "sql", pooler: true}
	mariadbSQL    = layout{engine: mariadb, transport: "sql"}
	mariadbKafka  = layout{engine: mariadb, transport: "Kafka"}
	mariadbSQS    = layout{engine: mariadb, transport: "SQS"}
)

func (l layout) parts() string {
	if l.pooler {
		return "PgBouncer, " + l.transport
	}
	return l.engine.name + ", " + l.transport
}

type testCase struct {
	fault
	layout
}

func (c testCase) String() string { return fmt.Sprint(c.name, ": ", c.parts()) }

func allCases() (all []testCase) {
	add := func(f fault, layouts ...layout) {
		for _, l := range layouts {
			all = append(all, testCase{f, l})
		}
	}
	add(fault{name: "database connections go silent", cause: silenceConnections, grace: handlerTimeout},
		postgresSQL, postgresKafka, mariadbSQL, mariadbSQS)
	add(fault{name: "the former primary is read-only", cause: switchOver, replica: true, health: "(?i)read.only", outage: true, queues: true},
		postgresSQL, postgresSQS, mariadbSQL, mariadbKafka)

	add(fault{name: "a consumer freezes in a handler", cause: freezeInHandler, grace: handlerTimeout},
		postgresSQL, pgbouncerSQL, mariadbSQL)
	add(fault{name: "a consumer freezes in a handler", cause: freezeInHandler, grace: handlerTimeout, unseen: true}, mariadbSQS)
	add(fault{name: "a consumer freezes in a handler", cause: freezeInHandler, grace: handlerTimeout + sessionTimeout, unseen: true}, postgresKafka)
	add(fault{name: "a relay freezes while it renews its lease", cause: freezeInLease}, postgresKafka, mariadbSQS)
	add(fault{name: "a relay freezes while it publishes", cause: freezeInPublish}, postgresSQL, mariadbSQL)

	add(fault{name: "a rollout under a backlog of slow handlers", cause: rollOutUnderBacklog, grace: handlerTimeout}, postgresSQL)

	add(fault{name: "synchronous failover", cause: failOverWithoutLoss, replica: true, queues: true}, postgresSQS, mariadbKafka)
	add(fault{name: "a failover loses commits", cause: failOverWithLoss, replica: true, health: "loss: ", watchers: true, queues: true},
		postgresSQL, pgbouncerSQL, mariadbSQL)
	add(fault{name: "a failover loses commits of the consumer", cause: failOverWithLoss, replica: true, only: consumer, lost: certain},
		postgresKafka, mariadbSQS)
	add(fault{name: "a failover loses commits of the producer", cause: failOverWithLoss, replica: true, only: producer, orphans: certain},
		postgresKafka, mariadbKafka)

	add(fault{name: "the leader of a partition is killed", cause: killLeader, grace: sessionTimeout, round: last}, postgresKafka)
	add(fault{name: "retention overtakes the groups", cause: expireUnread, lost: certain, health: "loss: "}, postgresKafka)
	add(fault{name: "the topic is created again", cause: createTopicAgain, lost: possible, health: "loss: "}, mariadbKafka)
	add(fault{name: "partitions are added under load", cause: addPartitions, grace: 30 * time.Second}, postgresKafka)
	add(fault{name: "partitions are added as documented", cause: addPartitionsSafely}, postgresKafka)
	return slices.Concat(all, natsCases(), rabbitCases(), runbookCases())
}

package brokers

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/seambus/seambus/transport"
)

// CheckKafkaTLS returns an error if only one of the settings tls.cert and tls.key is set.
func CheckKafkaTLS(cert, key string) error {
	if (cert == "") == (key == "") {
		return nil
	}
	return &transport.SettingError{Key: "tls", Problem: "a client certificate requires both cert and key", Remedy: "set both cert and key"}
}

// KafkaClearTextError returns the error for a SASL login that sends its password or token, in settings
// that say nothing about TLS.
func KafkaClearTextError() error {
	return &transport.SettingError{
		Key: "tls", Problem: "is missing, so the password or token would not be encrypted", Remedy: "set tls: true, or tls: false to send it in clear text",
	}
}

// compactionRemedy is the advice for a compacted Kafka topic.
const compactionRemedy = "set the topic's cleanup.policy to delete"

// KafkaTopic is what a Kafka cluster says about a topic.
type KafkaTopic struct {
	Name     string
	Settings map[string]string
	Replicas int // of the partition that has the fewest
	Brokers  int // of the cluster
}

// AddPartition counts a partition with this number of replicas.
func (t *KafkaTopic) AddPartition(replicas int) {
	if t.Replicas == 0 || replicas < t.Replicas {
		t.Replicas = replicas
	}
}

// compacted reports whether Kafka deletes a record when a later one has the same key. A group cannot
// report this loss, because transactions leave gaps between offsets too.
func (t *KafkaTopic) compacted() bool {
	return strings.Contains(t.Settings["cleanup.policy"], "compact")
}

// Warnings names each setting with which Kafka can drop events.
func (t *KafkaTopic) Warnings() (all []string) {
	warnIf := func(bad bool, format string, args ...any) {
		if bad {
			all = append(all, fmt.Sprintf("topic %q ", t.Name)+fmt.Sprintf(format, args...))
		}
	}
	warnIf(t.compacted(), "is compacted, so a lagging group receives only the last event of each key, and reports no loss: %s", compactionRemedy)
	deletes := !t.compacted() || strings.Contains(t.Settings["cleanup.policy"], "delete")
	if ms, ok := number(t.Settings["retention.ms"]); ok && deletes {
		warnIf(ms < (24*time.Hour).Milliseconds(), "has retention.ms %d, so a group that is %v behind loses events: raise it to at least a day",
			ms, time.Duration(ms)*time.Millisecond)
	}
	if bytes, ok := number(t.Settings["retention.bytes"]); ok {
		warnIf(deletes, "has retention.bytes %d, so a full partition deletes events early, including unread ones: set it to -1", bytes)
	}
	warnIf(t.Replicas == 1 && t.Brokers > 1, "has only one replica, so a single disk failure loses its events: raise its replication factor to 3")
	warnIf(t.Replicas > 1 && t.Settings["min.insync.replicas"] == "1",
		"has min.insync.replicas 1, so one broker may have the only copy of a published event: set it to 2, with 3 replicas")
	warnIf(t.Settings["unclean.leader.election.enable"] == "true",
		"has unclean.leader.election.enable, so an out-of-sync replica can become the leader and lose events: set it to false")
	return all
}

// UnknownKafkaSettings returns the warning for a topic whose settings the broker does not show.
func UnknownKafkaSettings(topic string, err error) string {
	return fmt.Sprintf("size limit, retention and compaction of topic %q are unknown (%v): grant this user DescribeConfigs on the topic", topic, err)
}

// LogCompaction warns if the topic is compacted. scheme names the transport.
func (t *KafkaTopic) LogCompaction(ctx context.Context, log *slog.Logger, scheme string) {
	if t.compacted() {
		log.WarnContext(ctx, scheme+": topic is compacted, a lagging group receives only the last event of each key",
			slog.String("topic", t.Name), slog.String("remedy", compactionRemedy))
	}
}

// PartialCommitsRemedy is the advice for a group with commits for only some partitions.
const PartialCommitsRemedy = "if the group started at the newest records, as watermill-kafka does by default, use the kafka transport " +
	"and set begin_with: new before its first start; see docs/operations/groups.md"

// LogPartialCommits warns if a group that has commits lacks them for some partitions.
func LogPartialCommits(ctx context.Context, log *slog.Logger, scheme, topic, group string, missing []int32) {
	if len(missing) > 0 {
		log.WarnContext(ctx, scheme+": group has commits for only some partitions, the others begin at the oldest record",
			slog.String("topic", topic), slog.String("group", group), slog.Any("partitions", missing), slog.String("remedy", PartialCommitsRemedy))
	}
}

// KafkaWaiting describes the first unfinished record of a partition.
type KafkaWaiting struct {
	Since         time.Time // zero if unknown
	InTransaction bool      // an open transaction hides it from the group
}

// KafkaAges returns Oldest and InTransaction of a [transport.GroupState].
func KafkaAges(firsts []KafkaWaiting) (oldest, inTransaction time.Duration) {
	var readable time.Duration
	for _, w := range firsts {
		if w.Since.Unix() <= 0 {
			return -1, 0
		}
		age := time.Since(w.Since)
		oldest = max(oldest, age)
		if !w.InTransaction {
			readable = max(readable, age)
		}
	}
	return oldest, oldest - readable
}

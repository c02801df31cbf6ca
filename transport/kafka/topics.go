package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/transport/internal/brokers"
)

// right is a bit in the broker's list of permitted operations.
type right int32

const (
	rightRead  right = 1 << 3
	rightWrite right = 1 << 4
	unknownSet       = math.MinInt32 // the broker does not report permissions
)

func (r right) String() string {
	if r == rightRead {
		return "read"
	}
	return "write"
}

// unknownPatience is how long a topic may be unknown to a broker before it counts as missing.
const unknownPatience = 2 * time.Second

// noID is the id of every topic before Kafka 2.8.
var noID [16]byte

// topics describes and creates the topics of a cluster.
type topics struct {
	cfg    *config
	client *kgo.Client
	infos  sync.Map // maps names of existing topics to *topicInfo

	replacing sync.Mutex // held from reading a value of infos until its replacement is stored
}

// topicInfo describes a topic that exists or has existed. A stored value is replaced, not changed.
type topicInfo struct {
	cluster      string
	id, formerID [16]byte
	partitions   int // among which this transport places keys; see growth
	rights       int32
	maxBytes     int // largest batch
	minInSync    int // zero if this user may not read the topic's settings
	described    brokers.KafkaTopic

	absent map[int32]time.Time // since when a partition has no leader, or the whole topic is unknown
	faults map[int32]error     // why partitions take no records
	growth growth

	partitioner *partitionerCheck

	published *atomic.Bool    // whether this transport is a publisher of the topic
	calls     context.Context // ends at the next new fault
	interrupt context.CancelCauseFunc
}

func (i *topicInfo) allows(r right) bool { return i.rights == unknownSet || right(i.rights)&r != 0 }

// get returns information about a topic. It asks the broker at the first call. If the settings
// allow it, a missing topic is created.
func (t *topics) get(ctx context.Context, name string) (*topicInfo, error) {
	if info := t.known(name); info != nil {
		return info, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var info *topicInfo
	describe := func() (err error) { info, err = t.describe(ctx, name); return err }
	patience := unknownPatience
	err := describe()
	if errors.Is(err, kerr.UnknownTopicOrPartition) && t.cfg.Create != nil {
		err, patience = t.create(ctx, name), requestTimeout
		if err == nil {
			err = kerr.UnknownTopicOrPartition // repeat until a broker knows the new topic
		}
	}
	if kerr.IsRetriable(err) {
		err = persist(ctx, patience, describe)
	}
	if err != nil {
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			err = fmt.Errorf("%w; create it with `seambus create`, or set create so that the transport creates it", err)
		}
		return nil, fmt.Errorf("topic %q: %w", name, classify(err))
	}
	if _, known := t.infos.LoadOrStore(name, info); !known {
		info.described.LogCompaction(ctx, t.cfg.logger, "kafka")
	}
	return t.known(name), nil
}

// known returns the stored information about a topic, or nil.
func (t *topics) known(name string) *topicInfo {
	stored, _ := t.infos.Load(name)
	info, _ := stored.(*topicInfo)
	return info
}

func metadataRequest(names ...string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = &name
		req.Topics = append(req.Topics, topic)
	}
	return req
}

func (t *topics) describe(ctx context.Context, name string) (*topicInfo, error) {
	req := metadataRequest(name)
	req.IncludeTopicAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, t.client)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, fmt.Errorf("the broker described %d topics, want 1", len(resp.Topics))
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
		return nil, err
	}
	topic := &resp.Topics[0]
	info := &topicInfo{
		id: topic.TopicID, partitions: len(topic.Partitions), rights: topic.AuthorizedOperations,
		maxBytes: t.cfg.MaxMessageBytes + batchRoom, published: new(atomic.Bool), partitioner: &partitionerCheck{turn: make(chan struct{}, 1)},
		described: brokers.KafkaTopic{Name: name, Brokers: len(resp.Brokers)},
	}
	for i := range topic.Partitions {
		info.described.AddPartition(len(topic.Partitions[i].Replicas))
	}
	if resp.ClusterID != nil {
		info.cluster = *resp.ClusterID
	}
	info.calls, info.interrupt = context.WithCancelCause(context.Background())
	t.readLimits(ctx, name, info)
	return info, nil
}

// readLimits copies the topic's settings to info, if the broker tells them.
func (t *topics) readLimits(ctx context.Context, name string, info *topicInfo) {
	settings, err := t.topicSettings(ctx, name)
	if err != nil {
		return
	}
	info.described.Settings = settings
	info.minInSync, _ = strconv.Atoi(settings["min.insync.replicas"])
	if n, _ := strconv.Atoi(settings["max.message.bytes"]); n >= 512 {
		info.maxBytes = min(n, t.cfg.MaxMessageBytes+batchRoom)
	}
}

// topicSettings asks the broker for the settings of a topic. This needs the right DescribeConfigs.
func (t *topics) topicSettings(ctx context.Context, name string) (map[string]string, error) {
	configs, err := kadm.NewClient(t.client).DescribeTopicConfigs(ctx, name)
	if err != nil {
		return nil, err
	}
	topic, err := configs.On(name, func(c *kadm.ResourceConfig) error { return c.Err })
	if err != nil {
		return nil, err
	}
	settings := make(map[string]string)
	for _, c := range topic.Configs {
		settings[c.Key] = c.MaybeValue()
	}
	return settings, nil
}

// awaitTopicSettings is like topicSettings, but waits for a broker that does not know a new topic yet.
func (t *topics) awaitTopicSettings(ctx context.Context, name string) (settings map[string]string, err error) {
	err = persist(ctx, unknownPatience, func() error {
		settings, err = t.topicSettings(ctx, name)
		return err
	})
	return settings, err
}

// newTopic returns the settings with which a topic is created. -1 stands for the broker's default.
func (t *topics) newTopic(ctx context.Context, name string) (TopicSettings, map[string]*string) {
	c := *t.cfg.Create
	if c.Partitions == 0 {
		c.Partitions = -1
	}
	if c.Replication == 0 {
		c.Replication = -1
	}
	settings := map[string]*string{}
	switch {
	case c.Retention < 0:
		settings["retention.ms"] = new("-1")
	case c.Retention > 0:
		settings["retention.ms"] = new(strconv.FormatInt(c.Retention.Milliseconds(), 10))
	}
	t.raiseCopies(ctx, name, &c, settings)
	return c, settings
}

func (t *topics) create(ctx context.Context, name string) error {
	c, settings := t.newTopic(ctx, name)
	resp, err := kadm.NewClient(t.client).CreateTopic(ctx, c.Partitions, c.Replication, settings, name)
	if err == nil {
		err = resp.Err
	}
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("create: %w %s", err, resp.ErrMessage)
	}
	if err == nil && t.cfg.changed != nil {
		t.cfg.changed(fmt.Sprintf("created topic %q", name))
	}
	return nil
}

// raiseCopies gives a new topic three replicas, of which two must confirm a record, if the cluster has the
// brokers and its defaults are lower. With Kafka's own defaults, one disk has the only copy of an event. It
// changes nothing if the broker does not tell its defaults.
func (t *topics) raiseCopies(ctx context.Context, name string, c *TopicSettings, settings map[string]*string) {
	const replicas, inSync = 3, 2
	admin := kadm.NewClient(t.client)
	cluster, err := admin.BrokerMetadata(ctx)
	if err != nil || len(cluster.Brokers) < replicas {
		return
	}
	tried, _ := admin.ValidateCreateTopics(ctx, c.Partitions, c.Replication, settings, name) // the creation reports errors
	would := tried[name]
	if c.Replication < 0 && would.ReplicationFactor == 1 {
		c.Replication = replicas
	}
	least := would.Configs["min.insync.replicas"]
	if n, _ := strconv.Atoi(least.MaybeValue()); n < inSync && would.ReplicationFactor > 0 && max(c.Replication, would.ReplicationFactor) >= replicas {
		settings["min.insync.replicas"] = new(strconv.Itoa(inSync))
	}
}

// persist calls fn until it succeeds or returns a permanent error. For the time of patience, an
// unknown topic counts as a temporary error, because brokers learn of new topics one after the
// other.
func persist(ctx context.Context, patience time.Duration, fn func() error) error {
	for began := time.Now(); ; {
		err := fn()
		if !kerr.IsRetriable(err) || errors.Is(err, kerr.UnknownTopicOrPartition) && time.Since(began) > patience {
			return err
		}
		if !clock.Sleep(ctx, 100*time.Millisecond) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// check returns an error unless the topic exists and this user has the right r.
func (t *topics) check(ctx context.Context, name string, r right) error {
	info, err := t.get(ctx, name)
	if err == nil && !info.allows(r) {
		err = fmt.Errorf("topic %q: this user may not %v it: %w", name, r, kerr.TopicAuthorizationFailed)
	}
	return err
}

// checkGroup returns an error unless this user may join the group.
func checkGroup(ctx context.Context, client *kgo.Client, group string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := persist(ctx, 0, func() error { return describeGroup(ctx, client, group) })
	if err != nil {
		return fmt.Errorf("group %q: %w", group, classify(err))
	}
	return nil
}

func describeGroup(ctx context.Context, client *kgo.Client, group string) error {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{group}
	req.IncludeAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for i := range resp.Groups {
		g := &resp.Groups[i]
		err := kerr.ErrorForCode(g.ErrorCode)
		switch {
		case errors.Is(err, kerr.GroupIDNotFound): // the broker creates the group at the first join
		case err != nil:
			return err
		case g.AuthorizedOperations != unknownSet && right(g.AuthorizedOperations)&rightRead == 0:
			return fmt.Errorf("this user may not join it: %w", kerr.GroupAuthorizationFailed)
		}
	}
	return nil
}

// batchMax returns the largest batch for a topic.
func (t *topics) batchMax(topic string) int32 {
	if info, ok := t.infos.Load(topic); ok {
		return int32(info.(*topicInfo).maxBytes)
	}
	return int32(t.cfg.MaxMessageBytes + batchRoom)
}

package nats

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
)

// Examine checks the credentials, streams, buckets and account limits; see [transport.Examiner]. It
// cannot check publish permissions, because NATS does not expose them.
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	t, err := s.connect(ctx, needs)
	if err != nil {
		return err
	}
	account, err := ask(ctx, t.js.AccountInfo)
	if err != nil {
		return errors.Join(fmt.Errorf("read the limits of the account: %w", t.explain(err)), t.Close())
	}
	e := &exam{t: t, needs: needs, account: account}
	if s.Create != nil {
		e.create = new(*s.Create)
		e.create.Replicas = t.replicas(s.Create)
	}
	for _, topic := range needs.Topics() {
		e.topic(ctx, topic)
	}
	if len(needs.Subscriptions) > 0 {
		e.bucket(ctx)
	}
	e.creation()
	return errors.Join(append(e.errs, t.Close())...)
}

// exam collects the findings of Examine. An error means that events do not arrive. A warning means
// that they stop or come again after a fault, or when a limit is reached.
type exam struct {
	t       *natsTransport
	create  *StreamSettings
	needs   transport.Needs
	account *jetstream.AccountInfo
	errs    []error

	missing int // streams and buckets that will be created
	// partitions and replicas are the highest numbers among the streams that groups read.
	partitions, replicas int
}

func (e *exam) failIf(bad bool, format string, args ...any) {
	if bad {
		e.errs = append(e.errs, fmt.Errorf(format, args...))
	}
}

func (e *exam) warnIf(bad bool, format string, args ...any) {
	if bad && e.needs.Warn != nil {
		e.needs.Warn(fmt.Sprintf(format, args...))
	}
}

// note reports the result of the search for a stream or bucket. It returns false after an error.
func (e *exam) note(what string, err error) bool {
	report := e.needs.Found
	if e.create != nil && isMissing(err) {
		report = e.needs.Missing
		e.missing++
	} else if err != nil {
		e.errs = append(e.errs, err)
		return false
	}
	if report != nil {
		report(what)
	}
	return true
}

// tier returns the limits and the usage of the account for streams with this number of replicas.
func (e *exam) tier(replicas int) (tier jetstream.Tier, ok bool) {
	if len(e.account.Tiers) == 0 {
		return e.account.Tier, true
	}
	tier, ok = e.account.Tiers[fmt.Sprint("R", max(replicas, 1))]
	return tier, ok
}

func (e *exam) topic(ctx context.Context, topic string) {
	name := e.t.settings.streamName(topic)
	s, err := e.t.stream(ctx, topic)
	if !e.note("stream "+name, err) {
		return
	}
	if s == nil {
		e.consumers(ctx, topic, e.t.settings.streamConfig(topic, e.create))
		return
	}
	e.consumers(ctx, topic, s.Config)
	c := &s.Config
	e.failIf(c.Sealed, "stream %s is sealed and accepts no messages: recreate it", name)
	e.failIf(c.NoAck, "stream %s has no_ack, so every publish fails and is retried: disable it", name)
	e.warnIf(c.PersistMode == jetstream.AsyncPersistMode,
		"stream %s has persist_mode async, so a crash loses accepted messages: recreate it with the default mode", name)
	e.warnIf(c.MaxBytes > 0 && c.MaxBytes < int64(e.t.settings.MaxMessageBytes),
		"stream %s has max_bytes %d, so the largest message never fits: raise it above max_message_bytes (%d)", name, c.MaxBytes, e.t.settings.MaxMessageBytes)
	e.losses(s.StreamInfo)
	if c.Discard == jetstream.DiscardOld {
		e.warnIf(c.MaxBytes > 0 || c.MaxMsgs > 0,
			"stream %s has max_bytes %d, max_msgs %d and discard old, so it removes unread messages when it is full: set discard to new", name, c.MaxBytes, c.MaxMsgs)
	} else {
		e.warnIf(nearlyFull(s.State.Bytes, c.MaxBytes),
			"stream %s has %d bytes, and rejects messages at its max_bytes of %d: raise it, or lower max_age", name, s.State.Bytes, c.MaxBytes)
		e.warnIf(nearlyFull(s.State.Msgs, c.MaxMsgs),
			"stream %s has %d messages, and rejects new ones at its max_msgs of %d: raise it, or lower max_age", name, s.State.Msgs, c.MaxMsgs)
	}
	tier, _ := e.tier(c.Replicas)
	most := tier.Limits.MaxStore
	if len(e.account.Tiers) > 0 { // the limit of a tier is for one replica, but its usage is for all
		most *= int64(max(c.Replicas, 1))
	}
	e.warnIf(nearlyFull(tier.Store, most),
		"the account stores %d bytes, and stream %s rejects messages at %d: raise the account's max_file, or lower max_age", tier.Store, name, most)
}

// losses warns of the other settings with which a stream can drop or hide events. The transport's own
// messages have no header that begins with Nats-, but one such message of another program is enough.
func (e *exam) losses(s *jetstream.StreamInfo) {
	c := &s.Config
	e.warnIf(c.MaxAge > 0 && c.MaxAge < 24*time.Hour,
		"stream %s has max_age %v, so a group that falls further behind loses events: raise it to at least a day", c.Name, c.MaxAge)
	e.warnIf(c.AllowRollup,
		"stream %s has allow_rollup_hdrs, so a message with the Nats-Rollup header removes unread events: disable it", c.Name)
	e.warnIf(c.AllowMsgTTL,
		"stream %s has allow_msg_ttl, so a message with the Nats-TTL header can expire unread, and no group reports the loss: recreate the stream without it", c.Name)
	e.warnIf(c.AllowMsgCounter, "stream %s has allow_msg_counter, so it rejects all events: recreate the stream without it", c.Name)
	e.warnIf(len(c.Sources) > 0,
		"stream %s has sources, but groups read only the subjects of its partitions, and copied messages can arrive after later ones: remove the sources", c.Name)
	e.warnIf(c.Replicas <= 1 && s.Cluster != nil && s.Cluster.Name != "",
		"stream %s has only one replica in a cluster, so a single disk failure loses its events: raise replicas to 3", c.Name)
}

func nearlyFull(used uint64, limit int64) bool { return limit > 0 && used >= uint64(limit-limit/10) }

// consumers checks max_consumers. The server applies the account's limit to each stream by itself.
func (e *exam) consumers(ctx context.Context, topic string, c jetstream.StreamConfig) {
	var keys []string
	for _, sub := range e.needs.Subscriptions {
		if sub.Topic == topic {
			keys = append(keys, keyPrefix+e.t.settings.groupKey(topic, sub.Group))
		}
	}
	if len(keys) == 0 {
		return
	}
	partitions := len(c.Subjects)
	e.partitions = max(e.partitions, partitions)
	e.replicas = max(e.replicas, c.Replicas)
	tier, _ := e.tier(c.Replicas)
	limit, owner := c.MaxConsumers, "the stream"
	if most := tier.Limits.MaxConsumers; most > 0 && (limit <= 0 || most <= limit) {
		limit, owner = most, "the account"
	}
	if limit <= 0 {
		return
	}
	groups := len(keys) + e.otherGroups(ctx, topic, keys)
	// The consumers of a killed process still count when others take over. Status and verify need one.
	want := 2*partitions*groups + 1
	const text = "max_consumers of %s is %d, so %s: raise it to %d (stream %s, partitions: %d, groups: %d)"
	if limit < partitions*len(keys) {
		e.failIf(true, text, owner, limit, "some partitions are never read", want, c.Name, partitions, groups)
	} else {
		e.warnIf(limit < want, text, owner, limit, "partitions may wait and the lag may be unknown", want, c.Name, partitions, groups)
	}
}

// keyPrefix turns a key of the bucket into its subject.
const keyPrefix = "$KV." + bucketName + "."

// otherGroups counts the groups of topic in the bucket, apart from those with these subjects.
func (e *exam) otherGroups(ctx context.Context, topic string, own []string) int {
	bucket, err := e.t.js.Stream(ctx, "KV_"+bucketName)
	if isMissing(err) {
		return 0 // the check of the bucket reports it
	}
	var info *jetstream.StreamInfo
	if err == nil {
		info, err = bucket.Info(ctx, jetstream.WithSubjectFilter(keyPrefix+e.t.settings.groupKey(topic, "*")))
	}
	if err != nil {
		e.errs = append(e.errs, fmt.Errorf("list the groups of topic %q: %w", topic, err))
		return 0
	}
	for _, subject := range own {
		delete(info.State.Subjects, subject)
	}
	return len(info.State.Subjects)
}

func (e *exam) bucket(ctx context.Context) {
	kv, err := e.t.bucket(ctx, bucketName, nil)
	if !e.note("bucket "+bucketName, err) {
		return
	}
	c := jetstream.StreamConfig{AllowDirect: true}
	if kv == nil {
		c.Replicas = e.create.Replicas
	} else if s, err := e.t.js.Stream(ctx, "KV_"+bucketName); err == nil {
		c = s.CachedInfo().Config
	} else {
		e.errs = append(e.errs, fmt.Errorf("bucket %s: %w", bucketName, e.t.explain(err)))
		return
	}
	const again = "so a group can lose its position and handle all events again"
	e.failIf(c.Sealed || c.NoAck, "bucket %s is sealed or has no_ack, so no group can store its position: recreate it", bucketName)
	e.warnIf(c.MaxAge > 0, "bucket %s has a TTL of %v, %s: remove the TTL", bucketName, c.MaxAge, again)
	e.warnIf(c.Storage != jetstream.FileStorage, "bucket %s is in memory, %s: recreate it with file storage", bucketName, again)
	e.warnIf(max(c.Replicas, 1) < e.replicas,
		"bucket %s has replicas %d, so all groups stop if its node fails: raise it to %d to match the streams", bucketName, max(c.Replicas, 1), e.replicas)
	need := entryBytes(e.partitions, e.t.settings.MaxWaiting)
	const tooSmall = "%s is %d, but a group with many unfinished events needs %d bytes in bucket %s: raise it, or lower max_waiting"
	e.warnIf(c.MaxMsgSize > 0 && int64(c.MaxMsgSize) < need, tooSmall, "max_value_size", c.MaxMsgSize, need, bucketName)
	all := need * int64(len(e.needs.Subscriptions))
	e.warnIf(c.MaxBytes > 0 && c.MaxBytes < all, "bucket %s has max_bytes %d, but its groups may need %d: raise it", bucketName, c.MaxBytes, all)
	if !c.AllowDirect {
		need += need / 3 // the server then answers in base64
	}
	e.warnIf(e.t.conn.MaxPayload() < need, tooSmall, "the server's max_payload", e.t.conn.MaxPayload(), need, bucketName)
	e.overflow(ctx, c.Replicas)
}

// entryBytes estimates the largest entry of a group, with sequence numbers of up to 12 digits.
func entryBytes(partitions, maxWaiting int) int64 {
	const number, rest = 13, 200
	return int64(partitions) * int64(min(maxWaiting, maxOpen)*number+rest)
}

// overflow checks that groups can go on when the account's storage is full.
func (e *exam) overflow(ctx context.Context, replicas int) {
	tier, _ := e.tier(replicas)
	limits := tier.Limits
	if limits.MaxStore <= 0 {
		return
	}
	_, err := e.t.bucket(ctx, overflowName, nil)
	if !isMissing(err) {
		e.failIf(err != nil, "%w", err)
		return
	}
	const text = "groups stop when the account's max_file of %d is reached, because bucket %s is missing and %s"
	switch {
	case limits.MaxMemory == 0:
		e.warnIf(true, text, limits.MaxStore, overflowName, "max_mem is 0: raise it")
	case limits.MaxStreams > 0 && tier.Streams+e.missing >= limits.MaxStreams:
		e.warnIf(true, text, limits.MaxStore, overflowName, "max_streams is reached: raise it")
	case e.create == nil || limits.MaxBytesRequired:
		e.warnIf(true, text, limits.MaxStore, overflowName, "will not be created: create it with memory storage")
	}
}

// creation checks that the account allows the streams and buckets that will be created.
func (e *exam) creation() {
	if e.missing == 0 {
		return
	}
	tier, ok := e.tier(e.create.Replicas)
	if !ok {
		e.failIf(true, "create.replicas is %d, but the account has no limits for this replica count: use a count for which it has limits", e.create.Replicas)
		return
	}
	limits := tier.Limits
	e.failIf(limits.MaxBytesRequired,
		"the account has max_bytes_required, so create cannot work: create the streams and bucket %s yourself, each with max_bytes", bucketName)
	e.failIf(limits.MaxStreams > 0 && tier.Streams+e.missing > limits.MaxStreams,
		"max_streams of the account is %d, but it has %d and needs %d more: raise it", limits.MaxStreams, tier.Streams, e.missing)
	e.failIf(limits.MaxStore == 0, "max_file of the account is 0, but streams need file storage: raise it")
}

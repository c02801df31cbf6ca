package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
)

const nameRemedy = "use 1 to 120 letters, digits, dots, hyphens and underscores"

var validName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,120}$`)

func checkName(what, name string) error {
	if !validName.MatchString(name) {
		return fmt.Errorf("%s is %.80q: %s", what, name, nameRemedy)
	}
	return nil
}

// token returns a valid name as one part of a subject.
func token(name string) string { return strings.ReplaceAll(name, ".", "=") }

func (s *Settings) streamName(topic string) string { return "seambus_" + token(s.Prefix+topic) }

func (s *Settings) groupKey(topic, group string) string {
	return token(s.Prefix+topic) + "." + token(group)
}

// subjects has no wildcard, so that the server refuses a message that no partition would read.
func (s *Settings) subjects(topic string, partitions int) []string {
	all := make([]string, partitions)
	for p := range all {
		all[p] = fmt.Sprintf("seambus.%s.%d", token(s.Prefix+topic), p)
	}
	return all
}

// stream is the stream of a topic, with its state at one moment.
type stream struct {
	*jetstream.StreamInfo
	api      jetstream.Stream
	conn     *natsgo.Conn
	subjects []string // by partition

	knownEnds *ends // only scan uses it
}

// stream returns the current state of a topic's stream.
func (t *natsTransport) stream(ctx context.Context, topic string) (*stream, error) {
	return ask(ctx, func(ctx context.Context) (*stream, error) { return t.findStream(ctx, topic) })
}

func (t *natsTransport) findStream(ctx context.Context, topic string) (*stream, error) {
	if err := checkName("topic", topic); err != nil {
		return nil, fmt.Errorf("%w: %w", transport.ErrRefused, err)
	}
	name := t.settings.streamName(topic)
	api, err := t.js.Stream(ctx, name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, fmt.Errorf("stream %s is missing; create it with `seambus create`, or set create: %w", name, err)
	} else if err != nil {
		return nil, fmt.Errorf("stream %s: %w", name, t.explain(err))
	}
	s := &stream{StreamInfo: api.CachedInfo(), api: api, conn: t.conn}
	s.subjects = t.settings.subjects(topic, min(max(len(s.Config.Subjects), 1), maxPartitions))
	if err := s.check(t.settings.MaxMessageBytes); err != nil {
		return nil, fmt.Errorf("%w: stream %s: %w", transport.ErrTopicUnavailable, name, err)
	}
	return s, nil
}

// check refuses a stream that could remove other messages than its oldest, because no group would
// notice that.
func (s *stream) check(messageBytes int) error {
	var errs []error
	want := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	c := &s.Config
	want(slices.Equal(slices.Sorted(slices.Values(c.Subjects)), slices.Sorted(slices.Values(s.subjects))),
		"subjects are %q, want %s and so on, one for each of at most %d partitions", c.Subjects, s.subjects[0], maxPartitions)
	want(c.Retention == jetstream.LimitsPolicy, "retention is %v, want limits", c.Retention)
	want(c.Storage == jetstream.FileStorage, "storage is %v, want file", c.Storage)
	want(c.MaxMsgsPerSubject <= 0, "max_msgs_per_subject is %d, want no limit", c.MaxMsgsPerSubject)
	want(c.SubjectTransform == nil, "it has a subject_transform, want none")
	want(c.MaxMsgSize <= 0 || int(c.MaxMsgSize) >= messageBytes, "max_msg_size is %d, want max_message_bytes (%d) or more", c.MaxMsgSize, messageBytes)
	want(!s.TimeStamp.IsZero(), "the server does not report its time, want NATS 2.10 or newer")
	want(c.Replicas <= 1 || s.Cluster != nil && s.Cluster.Leader != "", "%w", errNoLeader)
	return errors.Join(errs...)
}

// ensureStream is like stream, but creates a missing one if the settings allow it.
func (t *natsTransport) ensureStream(ctx context.Context, topic string) (*stream, error) {
	if t.settings.Create == nil {
		return t.stream(ctx, topic)
	}
	find := func(ctx context.Context) (*stream, error) { return t.findStream(ctx, topic) }
	what := "stream " + t.settings.streamName(topic)
	return ensure(ctx, what, find, func(ctx context.Context) error {
		config := t.settings.streamConfig(topic, t.settings.Create)
		return t.created(what, t.replicated(t.settings.Create, func(replicas int) error {
			config.Replicas = replicas
			_, err := t.js.CreateStream(ctx, config)
			return err
		}))
	})
}

// replicas returns the replicas of a new stream or bucket. A server confirms a message before it is on
// disk, so only further replicas keep it in a power cut.
func (t *natsTransport) replicas(c *StreamSettings) int {
	if c.Replicas == 0 && t.conn.ConnectedClusterName() != "" {
		return clusterReplicas
	}
	return max(c.Replicas, 1)
}

const (
	clusterReplicas = 3
	// notClustered is the server's answer to more than one replica outside a cluster.
	notClustered jetstream.ErrorCode = 10074
)

// replicated calls create with the replicas of a new stream or bucket. If a cluster has no room for the
// default, it fails: a node that is down must not leave a stream with one replica forever.
func (t *natsTransport) replicated(c *StreamSettings, create func(replicas int) error) error {
	replicas := t.replicas(c)
	err := create(replicas)
	switch refusal, refused := errors.AsType[*jetstream.APIError](err); {
	case !refused || c.Replicas > 0 || replicas == 1:
		return err
	case refusal.ErrorCode == notClustered: // a single leaf node has a cluster name too
		return create(1)
	}
	return fmt.Errorf("%w (a cluster gets %d replicas by default; for another number, set create.replicas)", err, replicas)
}

func (s *Settings) streamConfig(topic string, c *StreamSettings) jetstream.StreamConfig {
	return jetstream.StreamConfig{
		Name: s.streamName(topic), Subjects: s.subjects(topic, cmp.Or(c.Partitions, defaultPartitions)),
		Replicas: c.Replicas, MaxAge: cmp.Or(c.Retention, defaultRetention), Discard: jetstream.DiscardNew,
	}
}

// ensure finds a stream or bucket, and creates it if it is missing. Other processes may do the same
// at the same time.
func ensure[T any](ctx context.Context, what string, find func(context.Context) (T, error), create func(context.Context) error) (T, error) {
	return ask(ctx, func(ctx context.Context) (T, error) {
		found, err := find(ctx)
		if !isMissing(err) {
			return found, err
		}
		failed := create(ctx)
		if found, err = find(ctx); !isMissing(err) {
			return found, err
		}
		if failed == nil || errors.Is(failed, jetstream.ErrStreamNameAlreadyInUse) {
			failed = errNoLeader // the cluster has accepted it, but its nodes have not started it yet
		}
		return found, fmt.Errorf("create %s: %w", what, failed)
	})
}

func isMissing(err error) bool {
	return errors.Is(err, jetstream.ErrStreamNotFound) || errors.Is(err, jetstream.ErrBucketNotFound)
}

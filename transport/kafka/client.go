package kafka

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/seambus/seambus/transport"
)

const (
	dialTimeout = 5 * time.Second
	// requestTimeout limits an administrative request, including its retries.
	requestTimeout = 10 * time.Second
	// fetchWait limits how long a broker waits for new records. A resumed partition may have to
	// wait for the same time.
	fetchWait = 500 * time.Millisecond
)

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// common returns the options for every client of the transport.
func (c *config) common() []kgo.Opt {
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...),
		kgo.ClientID(c.ClientID),
		kgo.WithLogger(clientLogger{c.logger, &c.warnings}),
		kgo.RetryTimeout(requestTimeout),
		kgo.DialTimeout(dialTimeout),
		kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.MetadataMaxAge(max(2*cmp.Or(c.watchInterval, watchInterval), 250*time.Millisecond)), // new partitions wait for it, and so do those of a frozen leader
	}
	if c.sasl != nil {
		opts = append(opts, kgo.SASL(c.sasl))
	}
	if c.versions != nil {
		opts = append(opts, kgo.MaxVersions(c.versions))
	}
	if c.dialer != nil {
		opts = append(opts, kgo.Dialer(c.dialer(&net.Dialer{Timeout: dialTimeout})))
	}
	return append(opts, c.clientOptions()...)
}

// lastFetchByName is the last version of the request OffsetFetch whose answer names its topics.
const lastFetchByName = 9

// newAdmin returns the client for administrative requests.
//
// From Kafka 4.2 on, the answer with a group's commits has only the ids of the topics. The client looks
// them up in a cache, from which each concurrent request for another topic removes entries, and then
// reports UNKNOWN_TOPIC_ID. So this client asks by name. A member's client does not need that, because
// it always asks for all its topics together.
func (p *producers) newAdmin() (*kgo.Client, error) {
	producer, err := p.newClient(nil) // so that New finds invalid options of producers
	if err != nil {
		return nil, err
	}
	defer producer.Close()
	allowed, _ := producer.OptValue(kgo.MaxVersions).(*kversion.Versions) // also if a client option has set them
	versions := new(kversion.Versions)
	cmp.Or(allowed, kversion.Stable()).EachMaxKeyVersion(func(key, version int16) {
		if kmsg.Key(key) == kmsg.OffsetFetch {
			version = min(version, lastFetchByName)
		}
		versions.SetMaxKeyVersion(key, version)
	})
	return kgo.NewClient(append(slices.Clone(producer.Opts()), kgo.MaxVersions(versions))...)
}

// classify adds the matching error of package transport to a client's error. Errors of one topic,
// such as a missing permission, get none, because neither the message nor the broker is the cause.
func classify(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
		return err
	case isDial(err): // before DeadlineExceeded, because a timeout while dialling matches that too
		return errors.Join(transport.ErrUnavailable, err)
	case errors.Is(err, context.DeadlineExceeded): // before unavailable, because DeadlineExceeded is also a net.Error
		return err
	case errors.Is(err, kgo.ErrClientClosed):
		return errors.Join(transport.ErrClosed, err)
	case errors.Is(err, kerr.InvalidTopicException):
		return errors.Join(transport.ErrRefused, err)
	case unavailable(err):
		return errors.Join(transport.ErrUnavailable, err)
	}
	return err
}

func isDial(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

func unavailable(err error) bool {
	if _, isNet := errors.AsType[net.Error](err); isNet || errors.Is(err, io.EOF) { // a proxy without its broker closes each connection
		return true
	}
	if ke, isKafka := errors.AsType[*kerr.Error](err); isKafka {
		ofAllTopics := ke == kerr.SaslAuthenticationFailed || ke == kerr.ClusterAuthorizationFailed
		return ofAllTopics || ke.Retriable && ke != kerr.UnknownTopicOrPartition && ke != kerr.UnknownTopicID && ke != kerr.CorruptMessage
	}
	return errors.Is(err, kgo.ErrRecordTimeout) || errors.Is(err, kgo.ErrRecordRetries) || errors.Is(err, net.ErrClosed)
}

// clientLogger logs the client's messages. The client's level info becomes debug, and so do repeated
// warnings, warnings about a caller's deadline, and the error of a rebalance that the member has interrupted itself.
type clientLogger struct {
	log      *slog.Logger
	warnings *repeats
}

func (l clientLogger) Level() kgo.LogLevel {
	switch ctx := context.Background(); {
	case l.log.Enabled(ctx, slog.LevelDebug):
		return kgo.LogLevelInfo
	case l.log.Enabled(ctx, slog.LevelWarn):
		return kgo.LogLevelWarn
	case l.log.Enabled(ctx, slog.LevelError):
		return kgo.LogLevelError
	}
	return kgo.LogLevelNone
}

func (l clientLogger) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	to := slog.LevelDebug
	switch level {
	case kgo.LogLevelError:
		if !leftWhileBalancing(keyvals) {
			to = slog.LevelError
		}
	case kgo.LogLevelWarn:
		if !callerGaveUp(msg, keyvals) && !leftWhileBalancing(keyvals) && !strings.HasPrefix(msg, noOffsetsOfClient) && l.warnings.first(msg) {
			to = slog.LevelWarn
		}
	case kgo.LogLevelNone, kgo.LogLevelInfo, kgo.LogLevelDebug:
	}
	l.log.Log(context.Background(), to, "kafka: "+msg, keyvals...)
}

// noOffsetsOfClient begins a warning after a commit for which the client has no offsets of its own, as around a
// rebalance. It is harmless: a member keeps the offsets itself, and reads the broker's answer.
const noOffsetsOfClient = "received an OffsetCommitResponse after our group session has ended"

// callerGaveUp reports whether the client suspects a missing login only because a request, such as that of a
// health probe, ran out of time on a new connection. Its caller reports the error.
func callerGaveUp(msg string, keyvals []any) bool {
	return strings.HasPrefix(msg, "read from broker errored") && slices.ContainsFunc(keyvals, func(v any) bool {
		err, ok := v.(error)
		return ok && errors.Is(err, context.DeadlineExceeded)
	})
}

// leftWhileBalancing reports whether a message only says that a group's leader left the group while
// it asked for the topics of other members. The client does not log other requests that leaving
// cancels. It misses this one because it does not wrap the cause, so only the text can be compared.
func leftWhileBalancing(keyvals []any) bool {
	return slices.ContainsFunc(keyvals, func(v any) bool {
		err, ok := v.(error)
		return ok && strings.HasPrefix(err.Error(), "unable to fetch metadata for group topics: ") &&
			strings.HasSuffix(err.Error(), context.Canceled.Error())
	})
}

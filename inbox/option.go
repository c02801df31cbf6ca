package inbox

import (
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/topickeys"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// defaultDiscardedRetention is how long discarded dead letters are kept by default.
const defaultDiscardedRetention = 30 * 24 * time.Hour

// defaultSweepInterval is how often [Inbox.Run] deletes ids that are past their retention.
const defaultSweepInterval = time.Hour

// Option configures [New].
type Option interface{ apply(*config) }

type option func(*config)

func (o option) apply(c *config) { o(c) }

type config struct {
	retention time.Duration
	interval  time.Duration
	logger    *slog.Logger
	migrate   bool
	isolation sql.IsolationLevel
	keys      topickeys.TopicKeys

	deadRetention      time.Duration // zero: dead letters stay
	discardedRetention time.Duration // zero: they stay
	staleRetention     time.Duration // zero: they stay
	expireVersions     bool
	strictRetention    bool
}

func newConfig(opts []Option) (config, error) {
	c := config{
		retention: inboxstore.DefaultRetention, interval: defaultSweepInterval, logger: slog.New(slog.DiscardHandler), discardedRetention: defaultDiscardedRetention,
	}
	for _, o := range opts {
		if o != nil {
			o.apply(&c)
		}
	}
	return c, c.check()
}

func (c *config) check() error {
	errs := []error{c.keys.Check()}
	check := func(name string, d time.Duration, otherwise string) {
		if d < time.Second {
			errs = append(errs, fmt.Errorf("%s is %v, want at least 1s%s", name, d, otherwise))
		}
	}
	check("retention", c.retention, "")
	check("sweep interval", c.interval, "")
	if c.deadRetention != 0 {
		check("dead letter retention", c.deadRetention, ", or zero to keep them")
	}
	if c.discardedRetention != 0 {
		check("discarded retention", c.discardedRetention, ", or zero to keep them")
	}
	if c.staleRetention != 0 {
		check("stale retention", c.staleRetention, ", or zero to keep them")
	}
	if !slices.Contains([]sql.IsolationLevel{sql.LevelDefault, sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable}, c.isolation) {
		errs = append(errs, fmt.Errorf("isolation is %v, want sql.LevelReadCommitted, sql.LevelRepeatableRead or sql.LevelSerializable", c.isolation))
	}
	if c.logger == nil {
		errs = append(errs, errors.New("logger is nil"))
	}
	return errors.Join(errs...)
}

// WithRetention sets the minimum time for which the IDs of handled events are kept, which is the
// deduplication window. The default is 28 days, and the minimum is one second. Each ID takes about
// 200 bytes. An event that arrives after its ID was deleted is handled again, so d must exceed the
// age of any events that operators replay.
//
// On a bus, an ID is also kept for as long as the broker may redeliver its event: forever if the
// topic has no time limit, and longer than usual while the group is stopped or lagging. A
// standalone Watermill router knows nothing about its broker, so there d must exceed the broker's
// retention.
func WithRetention(d time.Duration) Option { return option(func(c *config) { c.retention = d }) }

// WithStrictRetention deletes IDs after the [WithRetention] period even if the broker may still
// deliver their events. This bounds the table's size for topics with unlimited retention. The risk
// is that older events are processed a second time if the group loses its position on the broker.
func WithStrictRetention() Option { return option(func(c *config) { c.strictRetention = true }) }

// WithMigrate makes [New] create or upgrade the tables on PostgreSQL and MySQL. A lock serializes
// processes that start at the same time.
//
// By default, New does not change the schema on these databases. Run `seambus migrate up` instead,
// so that the program's database user needs no DDL privileges. The option has no effect on SQLite,
// where New always creates the tables.
func WithMigrate() Option { return option(func(c *config) { c.migrate = true }) }

// WithSweepInterval sets how often [Inbox.Run] deletes expired IDs. The default is an hour, the
// minimum one second. With a longer interval each sweep takes longer, but its transactions stay
// short.
func WithSweepInterval(d time.Duration) Option { return option(func(c *config) { c.interval = d }) }

// WithIsolation sets the isolation level of handlers' transactions: [sql.LevelReadCommitted],
// [sql.LevelRepeatableRead] or [sql.LevelSerializable]. The default is READ COMMITTED, or the
// database's level if it was raised before [New]. On MySQL and MariaDB only SERIALIZABLE counts as
// raised, because every server defaults to REPEATABLE READ. SQLite is always serializable.
//
// After a serialization failure the handler is called again, which does not count toward the retry
// limit.
//
// On MySQL and MariaDB, above READ COMMITTED, the inbox briefly needs a second connection for each
// event. If the pool has none free, storing a new dead letter may have to wait for a running
// handler.
func WithIsolation(level sql.IsolationLevel) Option {
	return option(func(c *config) { c.isolation = level })
}

// WithLogger logs sweeps, replays and their errors to l. By default the inbox uses the logger of
// the bus that runs it; in a standalone router, only warnings about the groups of handlers go to
// slog.Default. Payloads are never logged.
func WithLogger(l *slog.Logger) Option { return option(func(c *config) { c.logger = l }) }

// WithDeadLetterRetention discards dead letters that are older than d, as [Operator.Discard] does.
// Each one is recorded in the audit log, and its key is unblocked. By default, and if d is zero,
// dead letters stay until an operator redrives or discards them.
func WithDeadLetterRetention(d time.Duration) Option {
	return option(func(c *config) { c.deadRetention = d })
}

// WithDiscardedRetention sets how long discarded dead letters are kept as a record. Then they are
// deleted; the audit log stays. The default is 30 days. Zero keeps them.
func WithDiscardedRetention(d time.Duration) Option {
	return option(func(c *config) { c.discardedRetention = d })
}

// WithStaleRetention sets how long stale events ([StateStale]) are kept. Then they are deleted, and
// the audit log has an entry for each. By default, and if d is zero, they stay until an operator
// applies or discards them.
func WithStaleRetention(d time.Duration) Option {
	return option(func(c *config) { c.staleRetention = d })
}

// WithVersionExpiry deletes a key's stored version once the inbox no longer has any event IDs for
// that key; see [WithRetention]. An older event that arrives after that is handled instead of being
// detected as stale. By default versions are kept forever, at about 100 bytes per key. The per-key
// rows of a backfill are deleted too, once the backfill is older than the ID retention.
//
// Use this option if you have many short-lived keys. Each sweep then reads all IDs and versions,
// which takes seconds for millions of rows.
func WithVersionExpiry() Option { return option(func(c *config) { c.expireVersions = true }) }

// WithEncryption makes [Operator.Backfill] encrypt the unencrypted events of the named topic before
// parking them. Use it when the encryption settings come from configuration. [HistoryOf] does not
// need it if its topic already has encryption keys ([event.Topic.WithEncryption]).
func WithEncryption(topic string, keys event.Keys) Option {
	return option(func(c *config) { c.keys = c.keys.With(topic, keys) })
}

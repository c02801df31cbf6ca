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

// WithRetention sets how long handled ids are kept at least. The default is 28 days, the minimum
// one second. Each id takes about 200 bytes. An event that arrives again without its id is handled
// again, so d must be longer than the age of events that operators replay.
//
// The subscriptions of a bus keep an id for as long as the broker may deliver its event: forever if the
// topic has no time limit, and longer while the group is stopped or behind. A plain Watermill router
// knows nothing about its broker, so there d must be longer than the broker keeps events.
func WithRetention(d time.Duration) Option { return option(func(c *config) { c.retention = d }) }

// WithStrictRetention deletes ids after the time of [WithRetention], even if the broker may still deliver
// their events. This limits the table for a topic without a time limit. If the group then loses its
// position on the broker, the older events take effect a second time.
func WithStrictRetention() Option { return option(func(c *config) { c.strictRetention = true }) }

// WithMigrate makes [New] create or upgrade the tables on PostgreSQL and MySQL. Processes that
// start together take turns by a lock. By default New changes no tables there. Run `seambus migrate
// up` instead; the program's database user then needs no permission to change tables. On SQLite this
// option has no effect, because New always creates the tables.
func WithMigrate() Option { return option(func(c *config) { c.migrate = true }) }

// WithSweepInterval sets how often [Inbox.Run] deletes expired ids. The default is
// an hour, the minimum one second. With a longer interval each sweep takes longer,
// but its transactions stay short.
func WithSweepInterval(d time.Duration) Option { return option(func(c *config) { c.interval = d }) }

// WithIsolation sets the isolation level of handlers' transactions: [sql.LevelReadCommitted],
// [sql.LevelRepeatableRead] or [sql.LevelSerializable]. The default is READ COMMITTED, or the
// database's level if it was raised before [New]. On MySQL and MariaDB only SERIALIZABLE counts as
// raised, because every server begins with REPEATABLE READ. SQLite is always serializable.
//
// After a serialization failure the handler is called again. This costs no attempt.
//
// On MySQL and MariaDB, above READ COMMITTED, the inbox briefly needs a second connection for each
// event. If the pool has none free, storing a new dead letter may have to wait for a running
// handler.
func WithIsolation(level sql.IsolationLevel) Option {
	return option(func(c *config) { c.isolation = level })
}

// WithLogger logs sweeps, replays and their errors to l. By default the inbox uses the logger of the
// bus that runs it; in a plain router, only warnings about the groups of handlers go to slog.Default.
// Payloads are never logged.
func WithLogger(l *slog.Logger) Option { return option(func(c *config) { c.logger = l }) }

// WithDeadLetterRetention discards dead letters that are older than d, as [Operator.Discard] does. The
// audit has an entry for each, and events that wait behind such a letter continue. By default, and
// if d is zero, dead letters stay until an operator redrives or discards them.
func WithDeadLetterRetention(d time.Duration) Option {
	return option(func(c *config) { c.deadRetention = d })
}

// WithDiscardedRetention sets how long discarded dead letters are kept as a record. Then they are
// deleted; the audit stays. The default is 30 days. Zero keeps them.
func WithDiscardedRetention(d time.Duration) Option {
	return option(func(c *config) { c.discardedRetention = d })
}

// WithStaleRetention sets how long stale events ([StateStale]) are kept. Then they are deleted, and the
// audit has an entry for each. By default, and if d is zero, they stay until an
// operator applies or discards them.
func WithStaleRetention(d time.Duration) Option {
	return option(func(c *config) { c.staleRetention = d })
}

// WithVersionExpiry deletes the version of a key when the inbox has no ids of the key's events any
// more; see [WithRetention]. If an older event of the key arrives after that, it is handled. By
// default versions are kept, about 100 bytes for each key. What a backfill has stored about its keys
// is deleted too, when the backfill is older than the retention of ids.
//
// Use this option if there are many keys and each is used only for a short time. Each sweep then
// reads all ids and versions. For millions of them this takes seconds.
func WithVersionExpiry() Option { return option(func(c *config) { c.expireVersions = true }) }

// WithEncryption makes [Operator.Backfill] encrypt the plain events of the topic with this name before it
// parks them. Use it for settings from a file. [HistoryOf] needs no option if its topic has keys
// ([event.Topic.WithEncryption]).
func WithEncryption(topic string, keys event.Keys) Option {
	return option(func(c *config) { c.keys = c.keys.With(topic, keys) })
}

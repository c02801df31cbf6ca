package bustest

import (
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// Option configures a [Kit].
type Option interface{ apply(*settings) }

type option func(*settings)

func (o option) apply(c *settings) { o(c) }

type settings struct {
	bus       []bus.Option
	outbox    []outbox.Option
	transport []memory.Option
	noInbox   bool
	patience  time.Duration
	server    *address     // nil for SQLite in memory
	file      *serviceFile // nil without WithConfig
}

func configure(opts []Option) (c settings) {
	for _, o := range opts {
		if o != nil {
			o.apply(&c)
		}
	}
	return c
}

// Settings of the kit that differ from the defaults. Outside a bubble, leases of crashed processes
// expire sooner, and a handler that hangs does not delay the end of the test for long. Rows are not
// swept, because a test may look at them.
const (
	realLease = time.Second
	realDrain = time.Second
	retention = 100 * 365 * 24 * time.Hour
)

// How long Settle waits by default, in virtual and in real time.
const (
	bubblePatience = 30 * 24 * time.Hour
	realPatience   = 10 * time.Second
)

// WithBus sets options of the kit's bus, for example its retry policy. The kit already sets an
// outbox, an inbox and a drain timeout: one second, or in a synctest bubble half of [WithPatience].
// The file of [WithConfig] overrides these options.
func WithBus(opts ...bus.Option) Option {
	return option(func(c *settings) { c.bus = append(c.bus, opts...) })
}

// WithOutbox sets options of the kit's outbox. Outside a bubble its lease is one second. Do not
// change the table prefix. With [WithConfig] the options apply to each outbox, and the file overrides them.
func WithOutbox(opts ...outbox.Option) Option {
	return option(func(c *settings) { c.outbox = append(c.outbox, opts...) })
}

// WithRealRetention applies the production retention defaults: 21 days for the outbox and 28 for
// the inbox. An event whose ID has expired is then handled again. Only a synctest bubble can let
// that much time pass. [Kit.Recorded] lists only the remaining rows, which on SQLite always include
// the newest.
//
// By default, the kit's outbox retains all rows, and therefore skips any event whose ID has ever
// been recorded.
func WithRealRetention() Option {
	return WithOutbox(outbox.WithRetention(outboxstore.DefaultRetention))
}

// WithTransport sets options of the memory transport. Outside a bubble its lease is one second.
func WithTransport(opts ...memory.Option) Option {
	return option(func(c *settings) { c.transport = append(c.transport, opts...) })
}

// WithDatabase creates the kit's databases on your PostgreSQL, MariaDB or MySQL server instead of
// in-memory SQLite, so that handlers can use its SQL dialect and locks. driver and dsn are passed
// to sql.Open, and you must import the driver yourself.
//
// Each of the kit's databases is a new, empty schema (a database on MySQL) with the prefix
// "bustest_", which is dropped when the test ends. The database user needs the privilege to create
// it. Connect directly, because a connection pooler would not preserve the session's schema.
//
// The server has its own clock, so the kit runs in real time and cannot be used in a synctest
// bubble.
func WithDatabase(driver, dsn string) Option {
	return option(func(c *settings) { c.server = &address{driver, dsn} })
}

// WithoutInbox runs the kit's bus without an inbox, so handled IDs are kept in memory and dead
// letters are published. With [WithConfig], the config file must not have an inbox either.
func WithoutInbox() Option { return option(func(c *settings) { c.noInbox = true }) }

// WithPatience sets the timeout after which [Kit.Settle] fails the test. The default is 30 days in
// a synctest bubble and 10 seconds outside one. Zero or a negative value selects the default.
func WithPatience(d time.Duration) Option { return option(func(c *settings) { c.patience = d }) }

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

// WithRealRetention makes the kit forget events as a service does by default: the outbox after 21 days,
// and the inbox after 28. An event with a forgotten id is then handled again. So much time passes only
// in a synctest bubble. [Kit.Recorded] lists only the rows that are left; SQLite keeps the newest one.
//
// By default the kit's outbox keeps all rows, and so drops each event whose id was ever recorded.
func WithRealRetention() Option {
	return WithOutbox(outbox.WithRetention(outboxstore.DefaultRetention))
}

// WithTransport sets options of the memory transport. Outside a bubble its lease is one second.
func WithTransport(opts ...memory.Option) Option {
	return option(func(c *settings) { c.transport = append(c.transport, opts...) })
}

// WithDatabase puts the kit's databases on your PostgreSQL, MariaDB or MySQL server, so that handlers
// can use its SQL and its locks. driver and dsn are the arguments of sql.Open; import the driver
// yourself. Default: SQLite in memory.
//
// Each database of the kit is a new, empty schema (on MySQL a database) whose name begins with
// "bustest_". The user needs permission to create it. The kit drops it at the end of the test. Connect
// directly: a pooler would not keep the session's schema.
//
// The server has its own clock, so the kit then runs in real time, and not in a synctest bubble.
func WithDatabase(driver, dsn string) Option {
	return option(func(c *settings) { c.server = &address{driver, dsn} })
}

// WithoutInbox runs the kit's bus without an inbox. Handled ids are kept in memory, and dead
// letters are published. With [WithConfig] the file decides, and it must not have an inbox.
func WithoutInbox() Option { return option(func(c *settings) { c.noInbox = true }) }

// WithPatience sets how long [Kit.Settle] waits before it fails the test. The default is 30 days in
// a synctest bubble and 10 seconds outside. Zero or less means the default.
func WithPatience(d time.Duration) Option { return option(func(c *settings) { c.patience = d }) }

package sqllog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/transport"
)

// Settings configures the sql transport; see [transport.Settings]. The fields correspond to the
// options of [New].
type Settings struct {
	Database       string        `config:"database,host" doc:"Name of one of the configured databases. Required only if there are several."`
	Prefix         string        `config:"prefix" doc:"Prefix of the table names."`
	Migrate        bool          `config:"migrate" doc:"Create and migrate the tables at startup. Default: only on SQLite; for other databases, run seambus migrate."`
	Partitions     int           `config:"partitions" min:"1" max:"256" doc:"Partitions of a new topic, which limit how many processes per group can receive its events. Existing topics are not changed."`
	Poll           time.Duration `config:"poll" min:"1ms" max:"1h" doc:"How often to poll for messages from other processes. PostgreSQL normally uses notifications instead."`
	Lease          time.Duration `config:"lease" min:"100ms" max:"1h" doc:"How long a crashed process's partitions wait before they are reassigned."`
	CommitInterval time.Duration `config:"commit_interval" min:"1ms" max:"1h" doc:"How often each partition's position is stored. After a crash, messages finished since then are redelivered."`
	RevokeGrace    time.Duration `config:"revoke_grace" min:"0s" max:"1h" doc:"How long handlers may take to finish before their partition moves to another process. If it is not set, the first step of a bus.Call may take up to drain_timeout."`
	Retention      time.Duration `config:"retention" min:"0s" doc:"A message is deleted once it is older than this and all groups of its topic have handled it. A topic uses the longest retention of the services that subscribe to it."`
	MaxWaiting     int           `config:"max_waiting" min:"1" doc:"Maximum number of unfinished messages per partition in this process. At this limit, the partition is paused until some are finished. If it is not set, read_ahead may pause the partition earlier."`
	MaxGap         int           `config:"max_gap" min:"1" doc:"How many messages the process may read past a partition's oldest unfinished message. They may be redelivered after a crash."`
}

// Driver enables this transport in the config file, either as a sql://NAME URL, where NAME is one
// of the configured databases, or as a sql block.
func Driver() transport.Settings { return defaults() }

func defaults() *Settings {
	return &Settings{
		Prefix: dialect.DefaultPrefix, Partitions: defaultPartitions, Poll: defaultPoll, Lease: defaultLease,
		CommitInterval: defaultCommitInterval, RevokeGrace: defaultRevokeGrace, Retention: defaultRetention,
		MaxWaiting: defaultMaxWaiting, MaxGap: defaultMaxGap,
	}
}

// Scheme returns "sql".
func (*Settings) Scheme() string { return "sql" }

// Capabilities returns the capabilities of the transport.
func (*Settings) Capabilities() transport.Capabilities { return capabilities() }

// Tables returns the name of the database, the prefix of the table names, and whether Open creates
// the tables. Package config and `seambus migrate` use it.
func (s *Settings) Tables() (database, prefix string, migrates bool) {
	return s.Database, s.Prefix, s.Migrate
}

// Check returns an error if [New] would refuse the settings.
func (s *Settings) Check() error {
	_, err := s.config()
	return err
}

var errNoDatabases = errors.New("sql: the settings refer to a configured database: open them with package config, or use New")

// Open opens the log in the configured database, like [New].
func (s *Settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	if needs.Database == nil {
		return nil, errNoDatabases
	}
	db, err := needs.Database(s.Database)
	if err != nil {
		return nil, fmt.Errorf("sql: %w", err)
	}
	opts := []Option{WithLogger(needs.Logger)}
	if stopping.GraceIsSet(ctx) {
		opts = append(opts, withRevokeGrace(s.RevokeGrace))
	}
	if readahead.MaxWaitingIsSet(ctx) {
		opts = append(opts, withMaxWaiting(s.MaxWaiting))
	}
	return open(ctx, db, s, opts...)
}

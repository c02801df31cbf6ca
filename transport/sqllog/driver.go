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

// Settings are the configuration of a log in a database. See [transport.Settings]. They correspond
// to the options of [New].
type Settings struct {
	Database       string        `config:"database,host" doc:"Name of one of the databases. It is needed only if there are several."`
	Prefix         string        `config:"prefix" doc:"Prefix of the table names."`
	Migrate        bool          `config:"migrate" doc:"Create and migrate the tables at the start. Default: only on SQLite; for other databases run seambus migrate."`
	Partitions     int           `config:"partitions" min:"1" max:"256" doc:"Partitions of new topics. This is also the largest number of processes of one group that receive events of a topic. Existing topics keep their number."`
	Poll           time.Duration `config:"poll" min:"1ms" max:"1h" doc:"How often to look for messages of other processes. On PostgreSQL this is not needed, because the database notifies the process."`
	Lease          time.Duration `config:"lease" min:"100ms" max:"1h" doc:"How long the partitions of a crashed process wait before another process gets them."`
	CommitInterval time.Duration `config:"commit_interval" min:"1ms" max:"1h" doc:"How often the position in each partition is stored. After a crash, messages that were finished after the position was last stored are delivered again."`
	RevokeGrace    time.Duration `config:"revoke_grace" min:"0s" max:"1h" doc:"How long handlers may take to finish before their partition goes to another process. If it is not set, first steps of bus.Call get drain_timeout."`
	Retention      time.Duration `config:"retention" min:"0s" doc:"A message is deleted when all groups of its topic have handled it and it is older than this. A topic has the longest value of the services that subscribe to it."`
	MaxWaiting     int           `config:"max_waiting" min:"1" doc:"Maximum number of unfinished messages of a partition in this process. At this number the process stops reading the partition until some are finished. If this key is not set, read_ahead may stop it earlier."`
	MaxGap         int           `config:"max_gap" min:"1" doc:"How many messages beyond the oldest unfinished one the process may read in a partition. After a crash they may be delivered again."`
}

// Driver adds this transport to package config: URLs of the form sql://NAME, where NAME is one of
// the configured databases, and the block sql.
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

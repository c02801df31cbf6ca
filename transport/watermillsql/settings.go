// Package watermillsql is a transport on watermill-sql/v3, with PostgreSQL, MySQL or MariaDB. It
// shares tables and consumer groups with services that use this library directly.
//
// A group handles one message of a topic at a time, while the subscriber keeps a transaction open
// on a connection of the pool. On MySQL and MariaDB publishers of the topic may wait for this
// transaction. On PostgreSQL newer messages of all topics wait for it, and for each other
// transaction that writes on the server. Messages are never deleted. Package sqllog has none of
// these limits.
//
// The transaction stays open during a pause too. On MySQL and MariaDB, a handler that publishes to
// its own topic must use an outbox.
package watermillsql

import (
	"cmp"
	"errors"
	"regexp"
	"time"

	wmsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/names"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

const scheme = "watermill-sql"

// Settings are the configuration of the transport; see [transport.Settings]. Begin with the result
// of [Driver]. A program sets the fields without a tag in a driver of its own.
type Settings struct {
	Database        string            `config:"database,host" doc:"Name of one of the databases, not SQLite. It is needed only if there are several."`
	Topics          map[string]string `config:"topics" doc:"Watermill's names, by topic. Default: the same name."`
	Groups          map[string]string `config:"groups" doc:"Watermill's consumer groups, by group. Default: the same name."`
	Create          bool              `config:"create" doc:"Create missing tables, with a binary payload column. Default: a missing table is an error."`
	Poll            time.Duration     `config:"poll" min:"1ms" max:"1h" doc:"How often an idle subscription looks for messages."`
	AckDeadline     time.Duration     `config:"ack_deadline" min:"1s" max:"1h" doc:"After this time an unfinished message is read again in a new transaction. It must be longer than the handlers' timeout."`
	MaxMessageBytes int               `config:"max_message_bytes,size" min:"1000B" max:"64MiB" doc:"Largest message, payload and metadata together."`

	// Schema and Offsets describe the tables. They must deliver a topic in order, to one member of a
	// group at a time. On MySQL they need an AUTO_INCREMENT offset and Watermill's table of offsets.
	// The lag is known only if they have Watermill's default types. Default: those.
	Schema  wmsql.SchemaAdapter
	Offsets wmsql.OffsetsAdapter
}

// Driver adds the transport to package config: URLs of the form watermill-sql://NAME, where NAME is
// one of the configured databases, and the block watermill-sql. The result is a *[Settings].
func Driver() transport.Settings {
	return &Settings{Poll: time.Second, AckDeadline: time.Minute, MaxMessageBytes: 1_000_000}
}

// Scheme returns "watermill-sql".
func (*Settings) Scheme() string { return scheme }

// Capabilities returns the capabilities of a transport with these settings.
func (s *Settings) Capabilities() transport.Capabilities {
	caps := wmdriver.Capabilities(scheme, transport.Limits{MessageBytes: s.MaxMessageBytes})
	caps.InDatabase = true
	return caps
}

// Names returns Watermill's names of topics and groups; see [transport.Namer].
func (s *Settings) Names() (topics, groups map[string]string) {
	return names.Map{Topics: s.Topics, Groups: s.Groups}.Describe()
}

func (s *Settings) topic(name string) string { return cmp.Or(s.Topics[name], name) }

// group keeps an empty name in Groups, because that is Watermill's default group.
func (s *Settings) group(name string) string {
	if own, ok := s.Groups[name]; ok {
		return own
	}
	return name
}

var (
	// validTopic also makes a name safe in SQL. PostgreSQL would shorten the table names of longer
	// topics, so that two topics could share their offsets.
	validTopic = regexp.MustCompile(`^[A-Za-z0-9$:._-]{1,45}$`)
	validGroup = regexp.MustCompile(`^[[:print:]]{0,255}$`)
)

// Check returns an error for each invalid name.
func (s *Settings) Check() error {
	return errors.Join(names.CheckList("topics", s.Topics, validTopic), names.CheckList("groups", s.Groups, validGroup))
}

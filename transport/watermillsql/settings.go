// Package watermillsql is a transport built on watermill-sql/v3, for PostgreSQL, MySQL and MariaDB.
// Use it to share tables and consumer groups with services that use that library directly.
//
// It has several limitations that package sqllog does not have. Messages are never deleted. A group
// handles one message per topic at a time, while the subscriber keeps a transaction open on a
// pooled connection, even during a pause.
//
// On PostgreSQL, that transaction, like any other writing transaction on the server, delays newer
// messages on all topics. On MySQL and MariaDB, it can block the topic's publishers, so a handler
// that publishes to its own topic must use an outbox.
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

// Settings configures the transport; see [transport.Settings]. Start from the result of [Driver].
// Fields without a struct tag are not available in the config file; to set them, wrap Driver in
// your own driver function.
type Settings struct {
	Database        string            `config:"database,host" doc:"Name of one of the configured databases; SQLite is not supported. Required only if there are several."`
	Topics          map[string]string `config:"topics" doc:"Maps topics to Watermill topic names. Default: the same name."`
	Groups          map[string]string `config:"groups" doc:"Maps groups to Watermill consumer groups. Default: the same name."`
	Create          bool              `config:"create" doc:"Create missing tables, with a binary payload column. Default: a missing table is an error."`
	Poll            time.Duration     `config:"poll" min:"1ms" max:"1h" doc:"How often an idle subscription polls for messages."`
	AckDeadline     time.Duration     `config:"ack_deadline" min:"1s" max:"1h" doc:"An unfinished message is redelivered in a new transaction after this time. It must be longer than the handler timeout."`
	MaxMessageBytes int               `config:"max_message_bytes,size" min:"1000B" max:"64MiB" doc:"Maximum message size, including payload and metadata."`

	// Schema and Offsets describe the tables, and default to Watermill's default adapters. They must
	// deliver a topic in order, to one member of a group at a time. On MySQL, they need an
	// AUTO_INCREMENT offset and Watermill's offsets table. The lag is known only with the default
	// adapter types.
	Schema  wmsql.SchemaAdapter
	Offsets wmsql.OffsetsAdapter
}

// Driver enables the transport in the config file, either as a watermill-sql://NAME URL, where NAME
// is one of the configured databases, or as a watermill-sql block. The result is a *[Settings].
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

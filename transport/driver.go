package transport

import (
	"context"
	"database/sql"
	"log/slog"
	"net/url"
	"slices"
)

// Driver makes a transport available in the config file. It returns new settings, filled with the
// defaults, into which package config reads the configuration. It must be safe for concurrent use.
// Drivers do not register themselves; pass them to config.WithDrivers.
type Driver func() Settings

// Settings contains the configuration of a transport and opens it. It must be a pointer to a
// struct. Struct tags describe each exported field that the config file can set:
//
//	config:"name"           the setting's name in snake case; untagged fields are ignored
//	config:"name,host"      set from the URL's host or hosts; a string or a list of strings
//	config:"name,user"      set from the URL's username
//	config:"name,password"  set from the URL's password; the type must be Secret
//	config:"name,path"      set from the URL's path, without the leading slash
//	config:"name,url"       set to the whole URL, which then sets nothing else; must be Secret
//	config:"name,size"      a number of bytes, written with a unit: 512KiB, 1MB
//	config:"name,required"  the setting must be present
//	doc:"…"                 description with default and cost, for the JSON Schema and the docs
//	min:"1" max:"10"        limits of a number, duration or size
//	enum:"a|b"              all allowed values of a string
//
// A field can be a string, bool, integer, float64, [time.Duration] (written with a unit: 30s, 14d)
// or [Secret]. It can also be a struct, a pointer to a struct (nil if the setting is absent), or a
// slice or string-keyed map of any of these.
type Settings interface {
	// Scheme returns the transport's name in the config file, where it is both the name of the
	// settings block and the URL scheme.
	Scheme() string
	// Open connects to the broker, and is called once. It must report all errors together and leave
	// nothing running if it fails. It may block until ctx is canceled, but must not retain ctx. If
	// it returns [ErrUnreachable] and the settings implement [Promiser], package config may retry
	// with new settings.
	Open(ctx context.Context, needs Needs) (Transport, error)
}

// Needs describes how the program will use a transport.
type Needs struct {
	// Subscriptions are the subscriptions in the configuration. The program may have others.
	Subscriptions []Subscription
	// Publishes are the topics to which the program publishes, according to the configuration.
	Publishes []string
	// Relays is true if an outbox publishes through the transport, possibly to any topic.
	Relays bool
	// Recorded returns the topics of the latest rows in the publishing outboxes. It blocks until
	// their databases have been examined. It is intended for settings that implement both [Examiner]
	// and [NeedsChecker], and may be nil.
	Recorded func() []string
	// DeadLetters are the dead-letter topics of Subscriptions. It is empty if an inbox stores the
	// dead letters.
	DeadLetters []string
	// Unread are the topics that need no group; "*" matches all topics. For any other topic, Publish
	// must fail with [ErrTopicUnavailable] if the broker would drop the message because there is no
	// group.
	Unread []string
	// ReadOnly is true if the program only inspects the broker, as `seambus status` does. In that
	// case, Open must not create or change anything, or require permission to do so.
	ReadOnly bool
	// Logger is never nil.
	Logger *slog.Logger
	// Database returns the configured database with the given name, or the only database if name is
	// empty. It is shared with the outboxes, the inbox and the program, so the transport must not
	// close it. During [Examiner.Examine], it returns nil and no error if the database is a file
	// that does not exist yet. Database is nil outside package config.
	Database func(name string) (*sql.DB, error)
	// Reload returns the transport's settings after rereading the files that they refer to. Call it
	// for each new connection to pick up rotated credentials. It is safe for concurrent use, and may
	// be nil.
	Reload func() Settings
	// Found reports a successful check by Examine to the operator. It may be nil. If Open runs slow
	// checks, it should call Found as soon as the broker has responded. A service with an outbox
	// then waits for their result instead of starting without the broker.
	Found func(text string)
	// Warn reports a finding of Examine that needs the operator's attention but does not prevent
	// using the transport. It may be nil.
	Warn func(text string)
	// Missing reports a topic or queue that Examine did not find and that the program would create,
	// for example `topic "orders"`. It may be nil.
	Missing func(what string)
	// Unready is like Warn, but for a problem that lets the program start while keeping part of it
	// from working. The broker is then not reported as ready. If it is nil, use Warn.
	Unready func(text string)
	// Changed reports a change made by a [Creator], for example `created topic "orders"`. It may be
	// nil.
	Changed func(text string)
	// MaybeChanged is like Changed, but for a resource that a [Creator] created without knowing
	// whether it already existed. It may be nil.
	MaybeChanged func(text string)
}

// Topics returns the topics of Subscriptions, Publishes and DeadLetters, sorted and without
// duplicates.
func (n Needs) Topics() []string {
	topics := slices.Concat(n.Publishes, n.DeadLetters)
	for _, sub := range n.Subscriptions {
		topics = append(topics, sub.Topic)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// Subscription is a topic and a group that handles it.
type Subscription struct{ Topic, Group string }

// Checker is an optional interface for [Settings] and their nested structs. It validates
// combinations of settings that struct tags cannot express.
type Checker interface {
	// Check returns a [SettingError] for each problem, joined by errors.Join, or nil. It must not
	// block. The errors must not contain secrets.
	Check() error
}

// URLReader is an optional interface for [Settings] that lets the config file accept the broker's
// standard URLs, such as amqp://.
type URLReader interface {
	// URLSchemes returns the schemes of these URLs, in lower case.
	URLSchemes() []string
	// ReadURL converts u to settings, with dots between nested names. It must return unknown
	// parameters unchanged, because they may be settings. Credentials are read as in any transport
	// URL, so u contains the username but no password. Its Host may be a list. Errors must have the
	// form "problem: remedy", and must not quote u.
	ReadURL(u *url.URL) (url.Values, error)
}

// NeedsChecker is an optional interface for [Settings] that can check, without connecting, whether
// the transport supports what a program needs.
type NeedsChecker interface {
	// CheckNeeds returns an error for each part of needs that the settings rule out, joined by
	// errors.Join, or nil. It must not block. The errors must not contain secrets.
	CheckNeeds(needs Needs) error
}

// Promiser is an optional interface for [Settings] that know the transport's capabilities before it
// is opened, so that a configuration can be validated without a broker.
//
// A service with an outbox can start during a broker outage only if the settings implement
// Promiser; see also [ErrUnreachable].
type Promiser interface {
	Capabilities() Capabilities
}

// Examiner is an optional interface for [Settings] that can check whether the broker is ready
// without changing it.
type Examiner interface {
	// Examine connects and returns all problems that would prevent the use described by needs,
	// joined by errors.Join: for example an unreachable broker, missing topics or queues that would
	// not be created, missing permissions, or limits. It reports what the program would create to
	// needs.Missing. It must not create or change anything, must leave nothing running, and must
	// return when ctx is canceled.
	Examine(ctx context.Context, needs Needs) error
}

// Creator is an optional interface for [Settings] that can provision the broker before a program
// runs. `seambus create` uses it.
type Creator interface {
	// CreateMissing creates the missing topics, queues and subscriptions specified by needs and by
	// the settings, even if the settings do not allow the program itself to create them. It reports
	// each change to needs.Changed, and each resource that now exists to needs.Found; these and
	// needs.Warn must not be nil. It returns all errors, joined by errors.Join.
	//
	// It must not publish or receive messages or move a group's position. It must leave nothing
	// running, and must return when ctx is canceled.
	CreateMissing(ctx context.Context, needs Needs) error
}

// SettingError describes an invalid setting and how to fix it.
type SettingError struct {
	// Key is the name of the setting within the checked struct, with dots between nested names. It
	// is empty if the struct itself is invalid.
	Key string
	// Problem describes what is wrong, and Remedy how to fix it.
	Problem, Remedy string
}

func (e *SettingError) Error() string {
	text := e.Problem
	if e.Key != "" {
		text = e.Key + ": " + text
	}
	if e.Remedy != "" {
		text += ": " + e.Remedy
	}
	return text
}

// Secret is a string that is redacted when it is printed, logged or encoded, even inside another
// value. The zero Secret is empty.
type Secret struct{ reveal func() string }

// NewSecret wraps text in a Secret.
func NewSecret(text string) Secret {
	if text == "" {
		return Secret{}
	}
	return Secret{reveal: func() string { return text }}
}

// Reveal returns the text. Pass it only to the client that needs it.
func (s Secret) Reveal() string {
	if s.reveal == nil {
		return ""
	}
	return s.reveal()
}

const hidden = "(hidden)"

// String returns "(hidden)", or "" for an empty Secret.
func (s Secret) String() string {
	if s.reveal == nil {
		return ""
	}
	return hidden
}

// GoString returns the same as String.
func (s Secret) GoString() string { return s.String() }

// LogValue returns the same as String.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }

// MarshalText returns the same as String.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

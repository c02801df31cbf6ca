package transport

import (
	"context"
	"database/sql"
	"log/slog"
	"net/url"
	"slices"
)

// Driver adds a kind of transport to package config. It returns new settings with all defaults,
// into which the configuration is read. It must be safe for concurrent use. Programs pass drivers
// to package config; drivers do not register themselves.
type Driver func() Settings

// Settings holds the configuration of a transport and opens it. It must be a pointer to a struct.
// Each exported field that a file can set has these tags:
//
//	config:"name"              the key in snake case; fields without this tag are ignored
//	config:"name,host"         the URL form sets it to the host or hosts: a string or a list of strings
//	config:"name,user"         the URL form sets it to the user's name
//	config:"name,password"     the URL form sets it to the user's password; the type must be [Secret]
//	config:"name,path"         the URL form sets it to the path, without the first slash
//	config:"name,url"          the URL form sets it to the whole URL, and sets no other key; the type must be [Secret]
//	config:"name,size"         a number of bytes, written with a unit: 512KiB, 1MB
//	config:"name,required"     the key must be present
//	doc:"…"                    description with default and cost, for the JSON Schema and the documentation
//	min:"1" max:"10"           limits of a number, duration or size
//	enum:"a|b"                 all allowed values of a string
//
// The type of a field is string, bool, an integer, float64, [time.Duration] (written with a unit:
// 30s, 14d) or [Secret]. It can also be a struct, a pointer to a struct (nil if the key is absent),
// or a list or a map from string of any of these.
type Settings interface {
	// Scheme returns the name of the transport in configurations. It is the key of the block and
	// the scheme of the URL form.
	Scheme() string
	// Open connects to the broker. It must return all errors at once and must leave nothing running
	// if it fails. It may block until ctx ends, but must not keep ctx. It is called once.
	// After [ErrUnreachable], package config may open new settings if they are a [Promiser].
	Open(ctx context.Context, needs Needs) (Transport, error)
}

// Needs describes how the program will use a transport.
type Needs struct {
	// Subscriptions are the subscriptions in the configuration. The program may have others.
	Subscriptions []Subscription
	// Publishes are the topics to which the program publishes, according to the configuration.
	Publishes []string
	// Relays is true if an outbox publishes. It may publish to any topic.
	Relays bool
	// Recorded returns the topics of the latest rows in the outboxes that publish. It waits until their
	// databases are examined. It is for settings that are an [Examiner] and a [NeedsChecker], and may be nil.
	Recorded func() []string
	// DeadLetters are the topics for dead letters of Subscriptions. It is empty if an inbox stores
	// them.
	DeadLetters []string
	// Unread are the topics that need no group; "*" stands for all. If the broker would drop a message
	// of another topic because it has no group, Publish must fail with [ErrTopicUnavailable].
	Unread []string
	// ReadOnly is true if the program only looks at the broker, like `seambus status`. Then Open must
	// not create or change anything, and must not require permission to do so.
	ReadOnly bool
	// Logger is never nil.
	Logger *slog.Logger
	// Database returns the configured database with this name. An empty name means the only
	// database. Outboxes, the inbox and the program use the same one, so the transport must not
	// close it. During [Examiner] Examine it returns nil and no error if the database is a file
	// that does not exist yet. Database is nil outside package config.
	Database func(name string) (*sql.DB, error)
	// Reload returns the transport's settings with the current content of the files that they refer
	// to. Call it for each new connection, to get rotated credentials. It is safe for concurrent
	// use. It may be nil.
	Reload func() Settings
	// Found reports to the operator what Examine has checked successfully. It may be nil.
	// If Open has slow checks, it should call Found when the broker has answered. A service with an
	// outbox then waits for their result, and does not start without the broker.
	Found func(text string)
	// Warn reports to the operator what Examine has found that does not prevent the use, but needs
	// attention. It may be nil.
	Warn func(text string)
	// Missing reports to the operator a topic or queue that Examine has not found, and that the
	// program would create. what names it, for example `topic "orders"`. It may be nil.
	Missing func(what string)
	// Unready is like Warn, for something that lets the program start but keeps a part of it from
	// working. The broker is then not called ready. If it is nil, use Warn.
	Unready func(text string)
	// Changed reports to the operator what a [Creator] has done, for example `created topic "orders"`.
	// It may be nil.
	Changed func(text string)
	// MaybeChanged is like Changed, for something that a [Creator] has made without seeing whether it
	// existed. It may be nil.
	MaybeChanged func(text string)
}

// Topics returns the topics of Subscriptions, Publishes and DeadLetters, sorted and each once.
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

// Checker may be implemented by [Settings] and by structs in them, to check combinations that tags
// cannot describe.
type Checker interface {
	// Check returns a [SettingError] for each problem, joined by errors.Join, or nil. It must not
	// block. The errors must not contain secrets.
	Check() error
}

// URLReader may be implemented by [Settings] whose broker has standard URLs, such as amqp://. A
// configuration then accepts these too.
type URLReader interface {
	// URLSchemes returns the schemes of these URLs, in lower case.
	URLSchemes() []string
	// ReadURL returns the keys and values that u stands for, with dots between nested names. It must
	// return the parameters that it does not know unchanged, because they may be keys. The login is
	// read as in the URL form, so u has the user's name but no password. Host may be a list. The errors
	// must not quote u, and have the form "problem: remedy".
	ReadURL(u *url.URL) (url.Values, error)
}

// NeedsChecker may be implemented by [Settings] that can check without a connection whether the
// transport supports what a program needs.
type NeedsChecker interface {
	// CheckNeeds returns an error for each part of needs that the settings rule out, joined by
	// errors.Join, or nil. It must not block. The errors must not contain secrets.
	CheckNeeds(needs Needs) error
}

// Promiser may be implemented by [Settings] that know the capabilities of the transport before it
// is open. Then a configuration can be checked without a broker.
//
// A service with an outbox starts without its broker only if the settings are a Promiser; see also
// [ErrUnreachable].
type Promiser interface {
	Capabilities() Capabilities
}

// Examiner may be implemented by [Settings] that can check whether the broker is ready without
// changing anything there.
type Examiner interface {
	// Examine connects and returns all problems that would prevent the use described in needs,
	// joined by errors.Join. Examples are a broker that does not answer, missing topics or queues
	// that would not be created, missing permissions, and limits. It reports what the program
	// would create to needs.Missing. It must not create or change anything and must leave nothing
	// running. It must return when ctx ends.
	Examine(ctx context.Context, needs Needs) error
}

// Creator may be implemented by [Settings] that can prepare the broker for a program before it runs.
// `seambus create` uses it.
type Creator interface {
	// CreateMissing creates the topics, queues and subscriptions of needs and of the settings that do
	// not exist, also if the settings do not let the program create them. It must not publish or
	// receive a message, and must not move the position of a group. It reports each change to
	// needs.Changed, and each part that now exists to needs.Found; these and needs.Warn must not be
	// nil. It returns all errors, joined by errors.Join. It must leave nothing running, and must return
	// when ctx ends.
	CreateMissing(ctx context.Context, needs Needs) error
}

// SettingError names an invalid setting and says what to do.
type SettingError struct {
	// Key is the name of the setting within the checked struct, with dots between nested names. It
	// is empty if the struct itself is invalid.
	Key string
	// Problem says what is wrong, and Remedy what to write instead.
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

// Secret is a text that is hidden when it is printed, logged or encoded, also inside other values.
// The zero Secret is empty.
type Secret struct{ reveal func() string }

// NewSecret returns a Secret of text.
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

// Package wiring describes the parts of a bus and their connections, as text, JSON or a diagram.
// bus.Describe and package config create the description. It contains no secrets.
package wiring

// Bus describes a bus with its databases, outboxes, inbox and subscriptions. Unknown parts are
// missing: a configuration file does not contain handlers, and a program without a configuration
// file has no names for its databases.
type Bus struct {
	// Service is the CloudEvents source of published events.
	Service string `json:"service,omitempty"`
	// Transport is the transport's name.
	Transport string `json:"transport"`
	// TopicNames and GroupNames are the names on the broker, as transport.Namer returns them.
	TopicNames map[string]string `json:"topic_names,omitempty"`
	GroupNames map[string]string `json:"group_names,omitempty"`
	// Topics has the transport of each topic that chooses one. During a change of broker it has the old
	// and then the new one.
	Topics map[string][]string `json:"topics,omitempty"`
	// Log is set if a transport keeps its messages in one of the databases.
	Log *Log `json:"log,omitempty"`
	// Databases are the databases of the configuration.
	Databases []Database `json:"databases,omitempty"`
	Outboxes  []Outbox   `json:"outboxes,omitempty"`
	// Inbox is the inbox of the bus. It is nil if handled ids are kept in memory.
	Inbox         *Inbox         `json:"inbox,omitempty"`
	Subscriptions []Subscription `json:"subscriptions"`
}

// Database is a database with its name in the configuration.
type Database struct {
	Name string `json:"name"`
	// URL does not contain the user, the password and the parameters.
	URL string `json:"url"`
}

// Outbox is an outbox and its tables.
type Outbox struct {
	Name     string   `json:"name"`
	Database string   `json:"database,omitempty"`
	Tables   []string `json:"tables"`
	// Relayed is true if this program runs a relay for the outbox. Otherwise it only records.
	Relayed bool `json:"relayed"`
}

// Log contains the tables of a transport.
type Log struct {
	Database string   `json:"database"`
	Tables   []string `json:"tables"`
}

// Inbox is an inbox and its tables.
type Inbox struct {
	Database string   `json:"database,omitempty"`
	Tables   []string `json:"tables"`
}

// Subscription describes how a group handles a topic.
type Subscription struct {
	Topic string `json:"topic"`
	Group string `json:"group"`
	// Transport is the kind of the topic's transport, if the bus has named transports.
	Transport string `json:"transport,omitempty"`
	// Queue is the name of the group's queue, if the broker has one.
	Queue string `json:"queue,omitempty"`
	// Handled and Ignored contain the wire names of event types. Both are empty if no handler of a
	// type is registered.
	Handled []string `json:"handled,omitempty"`
	Ignored []string `json:"ignored,omitempty"`
	// HandlesAny is true if the subscription has a handler of bus.OnAny. Handled does not list its types.
	HandlesAny bool `json:"handles_any,omitempty"`
	// Middleware is the chain around the handler, the outermost first.
	Middleware []string `json:"middleware"`

	Concurrency int `json:"concurrency"`
	// RateLimit is the limit of the group in events a second, or zero.
	RateLimit float64 `json:"rate_limit,omitempty"`
	// Timeout is the limit of a handler call, and LongestDelay the longest time between two
	// attempts, for example "30s". Without a timeout it is "0s".
	Timeout      string `json:"timeout"`
	Attempts     int    `json:"attempts"`
	LongestDelay string `json:"longest_delay"`
	// DeadLetters says where dead letters are stored.
	DeadLetters string `json:"dead_letters"`
	// OnDead says what happens to later events of the key: "pass" or "hold".
	OnDead string `json:"on_dead"`
}

// Package wiring describes a bus's components and how they are connected, as text, JSON or a
// diagram. Get a description from bus.Bus.Describe or package config. It never contains secrets.
package wiring

// Bus describes a bus with its databases, outboxes, inbox and subscriptions. Unknown details are
// omitted: a config file does not list handlers, and databases have no names without a config file.
type Bus struct {
	// Service is the CloudEvents source of published events.
	Service string `json:"service,omitempty"`
	// Transport is the transport's name.
	Transport string `json:"transport"`
	// TopicNames and GroupNames are the names on the broker, as transport.Namer returns them.
	TopicNames map[string]string `json:"topic_names,omitempty"`
	GroupNames map[string]string `json:"group_names,omitempty"`
	// Topics maps each topic that selects its own transport to that transport. During a change of
	// broker, it lists the old transport and then the new one.
	Topics map[string][]string `json:"topics,omitempty"`
	// Log is set if a transport keeps its messages in one of the databases.
	Log *Log `json:"log,omitempty"`
	// Databases are the databases of the configuration.
	Databases []Database `json:"databases,omitempty"`
	Outboxes  []Outbox   `json:"outboxes,omitempty"`
	// Inbox is nil if the bus keeps handled IDs in memory.
	Inbox         *Inbox         `json:"inbox,omitempty"`
	Subscriptions []Subscription `json:"subscriptions"`
}

// Database is a database with its name in the configuration.
type Database struct {
	Name string `json:"name"`
	// URL omits the user, password and parameters.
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
	// HandlesAny is true if the subscription has a bus.OnAny handler, whose types are not listed in
	// Handled.
	HandlesAny bool `json:"handles_any,omitempty"`
	// Middleware is the chain around the handler, the outermost first.
	Middleware []string `json:"middleware"`

	Concurrency int `json:"concurrency"`
	// RateLimit is the group's limit in events per second, or zero.
	RateLimit float64 `json:"rate_limit,omitempty"`
	// Timeout limits each handler call, and is "0s" if there is no limit. LongestDelay is the
	// maximum backoff between attempts. Both are durations such as "30s".
	Timeout      string `json:"timeout"`
	Attempts     int    `json:"attempts"`
	LongestDelay string `json:"longest_delay"`
	// DeadLetters says where dead letters are stored.
	DeadLetters string `json:"dead_letters"`
	// OnDead is "hold" if a dead letter blocks later events with the same key, or else "pass".
	OnDead string `json:"on_dead"`
}

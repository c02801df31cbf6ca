package config

import (
	"database/sql"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/flow/kitlink"
)

// The test kit reads and opens a file as a service does. This file has what differs: the kit passes its
// own broker, databases and keys, and learns which settings do not apply to them.

// kitPort gives package bustest the private parts of a stack.
type kitPort = kitlink.Port

// addUnlistedDatabases gives the kit the databases that the inbox and the outboxes name, if the file
// has none. The service then passes them with [WithDatabase].
func (c *Config) addUnlistedDatabases() {
	if c.in().kit == nil || len(c.databaseNames()) > 0 {
		return
	}
	var names []string
	if c.Inbox != nil {
		names = append(names, c.Inbox.Database)
	}
	for _, box := range c.Outboxes {
		names = append(names, box.Database)
	}
	c.in().databases = make(map[string]*sql.DB) // each reading has its own
	for _, name := range names {
		if name != "" {
			c.in().databases[name] = nil // replaceConnections gets the database
		}
	}
}

// forgiveAbsent removes the problems of references to variables and files that only production has.
// Their keys keep the default.
func (in *inner) forgiveAbsent() {
	var absent, others []Problem
	for _, p := range in.problems {
		if p.absent {
			absent = append(absent, p)
		}
	}
	for _, p := range in.problems {
		if !slices.ContainsFunc(absent, func(a Problem) bool { return a.Key == p.Key }) {
			others = append(others, p)
		}
	}
	for _, p := range absent {
		if top, _, _ := strings.Cut(p.Key, "."); slices.Contains([]string{"transport", "transports", "databases", "encryption", "schema_registry", "payloads"}, top) {
			continue
		}
		p.Remedy = "the kit uses the default; pass the value with config.WithEnvironment or config.WithSet"
		in.warnings = append(in.warnings, p)
		if len(others) > 0 { // the missing value may have caused them
			others = append(others, p)
		}
	}
	in.problems = others
}

// hidesDefaultName reports whether the kit cannot know by which name the key topics refers to the
// default transport. That name is in an absent variable, or only the driver of RabbitMQ knows it.
func (c *Config) hidesDefaultName() bool {
	return c.in().kit != nil && c.in().file.Fallback == "" && slices.Contains([]string{"", "amqp", "amqps"}, c.Transport.Name)
}

// replaceConnections takes the place of openDatabases and openTransports.
func (s *Stack) replaceConnections(kit *kitlink.Replacements) {
	c := s.config
	for _, name := range c.databaseNames() {
		s.databases[name] = kit.Database(name)
	}
	s.transport = kit.Transport
	kit.Limit(c.limitsByTopic())
	s.kitPort = kitlink.NewPort(&kitlink.Link{Check: s.checkRegistered, Close: s.closeParts})
	for _, p := range slices.Concat(c.in().warnings, c.notInKit()) {
		kit.Note(p.String())
	}
}

// notInKit returns the settings that do not apply as in production.
func (c *Config) notInKit() (notes []Problem) {
	note := func(applies bool, text, remedy string, path ...string) {
		if applies {
			notes = append(notes, c.problem(text, remedy, path...))
		}
	}
	for _, b := range c.brokers() {
		remedy := ""
		if b.Settings == nil {
			remedy = "to check its settings, pass config.WithDrivers and their variables"
		}
		text := "is replaced by the kit's broker, so only its size limit has an effect"
		if c.limitsOf(b).MessageBytes == 0 {
			text = "is replaced by the kit's broker, so its settings and limits have no effect"
		}
		note(true, text, remedy, b.path...)
	}
	note(len(c.Topics) > 0, "selects only size limits, because all topics use the kit's broker", "", "topics")
	note(c.in().file.Has("payloads"), "is replaced by a store in memory", "", "payloads")
	note(c.RequireBroker, "has no effect, because the kit's broker always answers", "", "require_broker")
	for _, name := range c.databaseNames() {
		note(!c.in().file.Has("databases", name), "is not in the file, so the service must pass it to config.WithDatabase", "", "databases", name)
		for _, key := range file.Keys[Database]() {
			note(key != "url" && c.in().file.Has("databases", name, key), "has no effect on the kit's database", "", "databases", name, key)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Outboxes)) {
		note(!c.Outboxes[name].relays(), "the kit runs the relay, in place of the other program", "", "outboxes", name, "relay")
		note(c.Outboxes[name].Retention != nil, "also limits how long Kit.Recorded lists an event", "", "outboxes", name, "retention")
	}
	if c.Inbox != nil && c.in().kit.SQLite {
		const text, remedy = "SQLite runs one transaction at a time", "for transactions that overlap, pass bustest.WithDatabase"
		note(c.Inbox.Isolation != "", text, remedy, "inbox", "isolation")
		note(c.Defaults.overlaps(), text, remedy, "defaults", "concurrency")
		for _, name := range slices.Sorted(maps.Keys(c.Subscriptions)) {
			note(c.Subscriptions[name].overlaps(), text, remedy, "subscriptions", name, "concurrency")
		}
	}
	return notes
}

func (h Handling) overlaps() bool { return h.Concurrency != nil && *h.Concurrency > 1 }

// leftOutOfTest reports whether a subscription without handlers is outside a test of the kit, and notes
// that. It is a mistake if the test handles a subscription that the file lacks, with almost this name.
func (s *Stack) leftOutOfTest(name string) bool {
	kit := s.config.in().kit
	if kit == nil {
		return false
	}
	for _, sub := range s.bus.Describe().Subscriptions {
		handled := sub.Topic + "/" + sub.Group
		if _, listed := s.config.Subscriptions[handled]; !listed && file.Slip("/"+name+"/", "/"+handled+"/") {
			return false
		}
	}
	kit.Note(s.config.problem("is not handled by this test", "the service must handle it, or it does not start", "subscriptions", name).String())
	return true
}

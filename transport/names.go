package transport

// Namer may be implemented by a [Transport] and by [Settings] if topics or groups have other names on
// the broker, for example with a prefix. AsyncAPI documents use these names.
type Namer interface {
	// Names returns the names on the broker. Both maps have topics as keys, and "*" for all other
	// topics. In a value, "*" stands for the program's name of the topic or of the group:
	// {"*": "staging-*"}. A name without an entry is unchanged. To name a single group, a key of
	// groups may end with a slash and that group: {"*/billing": "Billing"}. Names must not ask the broker.
	Names() (topics, groups map[string]string)
}

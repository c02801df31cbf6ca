package transport

// Namer is an optional interface for a [Transport] and its [Settings] whose topics or groups have
// different names on the broker, for example because of a prefix. AsyncAPI documents use these
// names.
type Namer interface {
	// Names returns the names on the broker, without contacting it. Both maps are keyed by topic,
	// with "*" for all other topics. In a value, "*" stands for the program's name for the topic or
	// group, as in {"*": "staging-*"}. A name without an entry is unchanged. To rename a single
	// group, append a slash and the group to the map key, as in {"*/billing": "Billing"}.
	Names() (topics, groups map[string]string)
}

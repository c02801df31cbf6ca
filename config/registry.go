package config

import (
	"net/url"
	"slices"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/transport"
)

// SchemaRegistry configures the Confluent-compatible schema registry that package avroevent uses.
type SchemaRegistry struct {
	URL      string           `config:"url,required" doc:"Address of the registry, such as https://registry:8081."`
	User     string           `config:"user" doc:"User or API key for basic authentication. Default: none."`
	Password transport.Secret `config:"password" doc:"The user's password or API secret."`
	Topics   []string         `config:"topics,required" doc:"The topics whose events are Avro. seambus publish refuses to send JSON to them."`
	Subject  string           `config:"subject" doc:"The subject of each schema. {topic} stands for the topic's name, and {record} for the record's full name. To produce several event types on one topic, use \"{topic}-{record}\". Default: \"{topic}-value\"."`
	Register *bool            `config:"register" doc:"Whether a producer registers its schemas at startup. If false, it fails to start unless they are already registered. Default: true."`
}

func (c *Config) checkSchemaRegistry() {
	r := c.SchemaRegistry
	if r == nil {
		return
	}
	switch u, err := url.Parse(r.URL); {
	case !c.in().file.Has("schema_registry", "url"): // the missing key is reported elsewhere
	case err != nil || u.Host == "" || !slices.Contains([]string{"http", "https"}, u.Scheme):
		c.wrong("is not an HTTP URL", "write it as https://registry:8081", "schema_registry", "url")
	case u.User != nil:
		c.wrong("contains credentials", "move them to schema_registry.user and schema_registry.password", "schema_registry", "url")
	}
	for _, topic := range r.Topics {
		if topicnames.Check("topic", topic) != nil {
			c.wrong(file.Shown(topic)+" is not a valid topic name", "write up to 30 lower-case letters, digits and -"+otherNames, "schema_registry", "topics")
		}
	}
}

// SchemaRegistry returns the stack's registry settings, which may be nil, and whether the test kit opened the stack.
func (internals) SchemaRegistry(s *Stack) (settings *SchemaRegistry, inKit bool) {
	return s.config.SchemaRegistry, s.config.in().kit != nil
}

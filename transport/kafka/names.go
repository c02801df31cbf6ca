package kafka

import (
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/names"
)

var (
	_ transport.Namer = (*kafkaTransport)(nil)
	_ transport.Namer = (*Settings)(nil)
)

// Names returns the names of topics and groups on the cluster. See [transport.Namer].
func (t *kafkaTransport) Names() (topics, groups map[string]string) { return t.cfg.Names() }

// Names returns the names of topics and groups on the cluster, without connecting; see
// [transport.Namer].
func (s *Settings) Names() (topics, groups map[string]string) {
	if s.Prefix == "" && len(s.Topics) == 0 && len(s.Groups) == 0 {
		return nil, nil
	}
	return s.names().Describe()
}

func (s *Settings) names() names.Map {
	return names.Map{Prefix: s.Prefix, Topics: s.Topics, Groups: s.Groups}
}

// ownTopic and ownGroup return the program's name for a name on the cluster.
func (c *config) ownTopic(name string) string { return c.names().OwnTopic(name) }
func (c *config) ownGroup(name string) string { return c.names().OwnGroup(name) }

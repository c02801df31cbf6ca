package kafka

import "github.com/seambus/seambus/transport"

var (
	_ transport.Namer = (*Transport)(nil)
	_ transport.Namer = (*Settings)(nil)
)

// Names returns the names of topics and groups on the cluster. See [transport.Namer].
func (t *Transport) Names() (topics, groups map[string]string) { return t.cfg.Names() }

// Names returns the same as [Transport.Names] and needs no transport.
func (s *Settings) Names() (topics, groups map[string]string) {
	if s.Prefix == "" {
		return nil, nil
	}
	return map[string]string{"*": s.Prefix + "*"}, map[string]string{"*": s.Prefix + "*"}
}

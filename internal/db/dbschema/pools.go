package dbschema

import (
	"slices"
)

// Pool is the pool of one process for a database.
type Pool struct {
	Database string
	Size     int
	Server   Server
}

// Load is what the pools of one process may take of a [Limit].
type Load struct {
	Connections int
	// Direct are those that go through no pooler.
	Direct    int
	Databases []string
}

// LoadOf adds up the pools that count towards l.
func (l Limit) LoadOf(pools []Pool) (sum Load) {
	for _, p := range pools {
		if !slices.Contains(p.Server.Limits, l) {
			continue
		}
		sum.Connections += p.Size
		sum.Databases = append(sum.Databases, p.Database)
		if !p.Server.Pooled {
			sum.Direct += p.Size
		}
	}
	return sum
}

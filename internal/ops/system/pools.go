package system

import (
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dbschema"
)

// fullServers finds limits of connections that several services exceed together. Each file counts as one
// process, and the largest one twice, because a deployment starts the new process before it stops the old
// one. Package config judges a service that has a limit for itself.
func fullServers(services []Service) (found []Finding) {
	var seen []dbschema.Limit
	for i := range services {
		for _, p := range services[i].Pools {
			for _, limit := range p.Server.Limits {
				if slices.Contains(seen, limit) {
					continue
				}
				seen = append(seen, limit)
				if f, ok := exceeded(services, limit); ok {
					found = append(found, f)
				}
			}
		}
	}
	return found
}

func exceeded(services []Service, limit dbschema.Limit) (_ Finding, found bool) {
	f := Finding{Kind: "connections", Remedy: "lower max_open in these files, or raise the limit"}
	var parts []string
	var all, direct demand
	for i := range services {
		if load := limit.LoadOf(services[i].Pools); load.Connections > 0 {
			all.add(load.Connections)
			direct.add(load.Direct)
			f.Services = append(f.Services, i)
			parts = append(parts, fmt.Sprintf("%d for %s (%s)", load.Connections, services[i].File, strings.Join(load.Databases, ", ")))
		}
	}
	f.Text = fmt.Sprintf("%s allows %d connections, and one process of each service may use %d, or %d during a deployment: %s",
		limit.Of, limit.Connections, all.sum, all.peak(), strings.Join(parts, ", "))
	if direct.peak() > limit.Connections {
		f.Level = Warning
	} else {
		f.Remedy = "some of them go through a pooler, whose limits are unknown; check that they are within the server's limit"
	}
	return f, len(f.Services) > 1 && all.peak() > limit.Connections
}

// demand adds up the connections of processes.
type demand struct{ sum, largest int }

func (d *demand) add(n int) { d.sum, d.largest = d.sum+n, max(d.largest, n) }

func (d *demand) peak() int { return d.sum + d.largest }

// Package report writes the results: tables, raw figures, a comparison with the targets, and the
// chart and figures of the README and the manual.
package report

import (
	"bufio"
	"context"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// Machine describes the machine and the versions with which a report was made.
type Machine struct {
	CPU      string            `json:"cpu"`
	Cores    int               `json:"cores"`
	MemoryGB int               `json:"memory_gb"` //nolint:tagliatelle // the report uses snake case
	System   string            `json:"system"`
	Busy     float64           `json:"busy"` // processor usage by other programs just before the start
	Go       string            `json:"go"`
	Commit   string            `json:"commit"`
	Modules  map[string]string `json:"modules"`
	Servers  map[string]string `json:"servers"`
}

// peers are the modules whose versions the report shows.
var peers = []string{
	"github.com/ThreeDotsLabs/watermill", "github.com/ThreeDotsLabs/watermill-sql/v3", "github.com/ThreeDotsLabs/watermill-kafka/v3",
	"github.com/ThreeDotsLabs/watermill-aws", "github.com/riverqueue/river", "github.com/twmb/franz-go", "github.com/IBM/sarama",
	"github.com/jackc/pgx/v5", "github.com/go-sql-driver/mysql",
}

// Look describes this machine. It watches the processors for the given time. Unknown values are empty.
func Look(ctx context.Context, watch time.Duration) Machine {
	m := Machine{
		Cores: runtime.NumCPU(), Go: runtime.Version(), System: runtime.GOOS + "/" + runtime.GOARCH,
		CPU: field("/proc/cpuinfo", "model name"), Commit: commit(ctx, "."), Modules: make(map[string]string), Servers: stand.Versions(ctx),
	}
	if kib, err := strconv.Atoi(strings.TrimSuffix(field("/proc/meminfo", "MemTotal"), " kB")); err == nil {
		m.MemoryGB = (kib + 1<<19) >> 20
	}
	m.Busy = frame.Busy(watch)
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, dep := range info.Deps {
			for _, name := range peers {
				if dep.Path == name {
					m.Modules[name] = dep.Version
				}
			}
		}
	}
	return m
}

// Add adds the versions of servers and modules that only a later run has used.
func (m *Machine) Add(later Machine) {
	maps.Copy(later.Servers, m.Servers)
	maps.Copy(later.Modules, m.Modules)
	m.Servers, m.Modules = later.Servers, later.Modules
}

// field returns the value of the line "name: value" in a file.
func field(file, name string) string {
	f, err := os.Open(file) //nolint:gosec // names are in this file
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		if key, value, ok := strings.Cut(lines.Text(), ":"); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

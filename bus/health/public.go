package health

import (
	"context"
	"log/slog"
	"net/http"
	"slices"

	"golang.org/x/sync/singleflight"

	"github.com/seambus/seambus/bus"
)

// Public returns a handler that serves [LivePath] and [ReadyPath] for b as JSON, for GET and HEAD
// requests. It does not open a port, and works whether or not b is running.
//
// Responses list the unhealthy components but contain no error messages. Instead, Public logs the
// error when a component becomes unhealthy. Probes before startup or after a clean shutdown are
// expected, so they are not logged. Concurrent requests share one check. If log is nil, nothing is
// logged.
func Public(b *bus.Bus, log *slog.Logger) http.Handler {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	p := &public{bus: b, log: log}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+LivePath, func(w http.ResponseWriter, _ *http.Request) { write(w, live(b)) })
	mux.HandleFunc("GET "+ReadyPath, func(w http.ResponseWriter, r *http.Request) {
		shared, _, _ := p.checks.Do("", func() (any, error) { return p.check(r.Context()), nil })
		write(w, shared.(answer))
	})
	return mux
}

type public struct {
	bus    *bus.Bus
	log    *slog.Logger
	checks singleflight.Group
	last   []problem // of the previous check, without texts; only one check runs at a time
}

func (p *public) check(ctx context.Context) answer {
	// Other requests wait for this check, so it continues if its own client leaves.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), answerTimeout)
	defer cancel()
	full := of(p.bus.Health(ctx))
	shown := withoutTexts(full)
	_, failure := p.bus.Ended()
	for _, found := range full.Problems {
		normal := found.Part == "bus" && failure == nil
		if !normal && !slices.Contains(p.last, problem{Part: found.Part, Blocks: found.Blocks}) {
			p.log.WarnContext(ctx, "health check found a problem", "part", found.Part, "error", found.Error, "blocks", found.Blocks)
		}
	}
	p.last = shown.Problems
	return shown
}

// withoutTexts removes the error texts, and then the problems that look like an earlier one.
func withoutTexts(a answer) answer {
	shown := answer{Status: a.Status}
	for _, p := range a.Problems {
		p.Error = ""
		if !slices.Contains(shown.Problems, p) {
			shown.Problems = append(shown.Problems, p)
		}
	}
	return shown
}

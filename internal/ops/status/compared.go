package status

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/ops/system"
)

// compareEvery is the time between two comparisons of the services. Their files change only with a
// deployment, and each comparison opens connections of its own.
const compareEvery = time.Minute

// Comparer compares the services with each other; see package system.
type Comparer interface {
	// CompareServices returns the findings, and the names of the services to whose positions these refer.
	CompareServices(ctx context.Context) (found []system.Finding, names []string)
}

// comparison is the latest answer of a [Comparer].
type comparison struct {
	found []system.Finding
	names []string
	at    time.Time
}

// Comparing makes the reports of w include the findings of c, and returns w. Call it before Look and Run.
// A nil c has no effect.
func (w *Watcher) Comparing(c Comparer) *Watcher {
	w.comparer = c
	return w
}

// compareServices returns the latest comparison, or a new one if that is too old. Only Look may call it.
func (w *Watcher) compareServices(ctx context.Context) comparison {
	incomplete := w.last != nil && len(w.last.unread) > 0 // its errors must not outlast the outage
	if w.comparer == nil || time.Since(w.compared.at) < compareEvery && !incomplete {
		return w.compared
	}
	found, names := w.comparer.CompareServices(ctx)
	return comparison{found, names, time.Now()}
}

// addTo adds the findings to r, and returns r.
func (c comparison) addTo(r *Report) *Report {
	for _, f := range c.found {
		text := f.Text + ". " + strings.ToUpper(f.Remedy[:1]) + f.Remedy[1:] + "."
		if f.Level == system.Unknown {
			if !slices.ContainsFunc(f.Services, func(at int) bool { return r.cannotRead(c.names[at]) }) { // a problem has the cause
				r.NotCompared = append(r.NotCompared, f.String())
			}
			continue
		}
		p := Problem{Level: Warning, Kind: f.Kind, Text: text}
		if f.Level == system.Critical {
			p.Level = Critical
		}
		if f.Group != "" { // a retired group has no line
			p.Place = Place{Service: c.names[f.Services[0]], Topic: f.Topic, Group: f.Group}
		}
		for _, g := range r.Groups {
			if c.concerns(f, g) {
				g.note(p.Level, p.Kind, p.Text)
				p.Place = g.Place
			}
		}
		r.Add(p)
	}
	slices.SortStableFunc(r.Groups, func(a, b *Group) int { return int(b.Level - a.Level) })
	return r
}

// concerns reports whether g is a group of the finding.
func (c comparison) concerns(f system.Finding, g *Group) bool {
	named := func(service int) bool { return c.names[service] == g.Service }
	return g.Topic == f.Topic && g.Group == f.Group && slices.ContainsFunc(f.Services, named)
}

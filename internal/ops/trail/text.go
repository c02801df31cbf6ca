package trail

import (
	"cmp"
	"strings"
)

// Title names an event in a line: its type, id, topic, key and source.
func (e *Event) Title() string {
	parts := []string{cmp.Or(e.Type, "event") + " " + e.ID, "topic " + e.Topic}
	for _, p := range [][2]string{{"key ", e.Key}, {"source ", e.Source}, {"caused by ", e.CausedBy}} {
		if p[1] != "" {
			parts = append(parts, p[0]+p[1])
		}
	}
	return strings.Join(parts, ", ")
}

// Where names the place of a step, with its service if there are several.
func (s *Step) Where() string {
	if s.Service == "" {
		return s.Place
	}
	return s.Service + " " + s.Place
}

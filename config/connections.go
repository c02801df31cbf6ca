package config

import (
	"database/sql"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/internal/dialect"
)

// checkListeners reports databases whose max_open is too low. Each listener occupies a connection
// all the time, and at least one more is needed for statements.
func (s *Stack) checkListeners() (problems []Problem) {
	if s.config.in().listen == nil {
		return nil
	}
	listeners := make(map[string]int)
	for _, box := range s.config.Outboxes {
		if box.relays() {
			listeners[s.config.database(box.Database)]++
		}
	}
	if at, _, ok := s.config.TransportTables(); ok && listeners[at] > 0 {
		listeners[at]++
	}
	for _, name := range slices.Sorted(maps.Keys(listeners)) {
		most, kept := s.databases[name].Stats().MaxOpenConnections, listeners[name]
		if listens(s.databases[name]) && most > 0 && most <= kept {
			problems = append(problems, s.config.problem(
				fmt.Sprintf("is %d, and %d connections wait for new rows all the time", most, kept),
				fmt.Sprintf("set it to %d or more", kept+1), "databases", name, "max_open"))
		}
	}
	return problems
}

// listens reports whether outboxes in db listen for new rows if the program sets [WithListener].
func listens(db *sql.DB) bool {
	d, err := dialect.For(db)
	return err == nil && d.Name() == dialect.Postgres
}

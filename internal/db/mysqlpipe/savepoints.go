package mysqlpipe

import (
	"context"
	"fmt"
	"slices"
)

// savepointEntry mirrors a savepoint of the server.
type savepointEntry struct {
	name    string
	written int64 // holds.written when the savepoint was set
	size    int64 // of the buffer at that time
	guard   bool  // see addGuard
}

func isGuard(s savepointEntry) bool { return s.guard }

func (h *holds) hasGuards() bool { return slices.ContainsFunc(h.savepoints, isGuard) }

func (h *holds) find(name string) int {
	return slices.IndexFunc(h.savepoints, func(s savepointEntry) bool { return s.name == name })
}

// follow applies a statement that has succeeded to the mirrored savepoints.
func (h *holds) follow(k kind, name string) {
	if name == "" {
		return
	}
	switch i := h.find(name); {
	case k == setsSavepoint:
		if i >= 0 {
			h.savepoints = slices.Delete(h.savepoints, i, i+1)
		}
		h.savepoints = append(h.savepoints, savepointEntry{name: name, written: h.written, size: h.buffer.size()})
	case k == rollsBackTo && i >= 0:
		h.buffer.truncate(h.savepoints[i].size)
		h.written, h.savepoints = h.savepoints[i].written, h.savepoints[:i+1]
	case k == rollsBackTo: // a procedure has set the savepoint, and all rows recorded before it were written first
		h.buffer.truncate(h.written)
	case i >= 0:
		h.savepoints = h.savepoints[:i]
	}
}

// exposed reports whether waiting rows were recorded before a savepoint. Once they are written, a
// rollback to that savepoint removes them by mistake.
func (h *holds) exposed() bool {
	return slices.ContainsFunc(h.savepoints, func(s savepointEntry) bool { return s.size > h.written })
}

// addGuard sets a savepoint after exposed rows. If the application rolls back past it, the rows are written
// again. A rollback inside a procedure is invisible here, but it deletes the guard, which checkGuards detects.
func (c *conn) addGuard(ctx context.Context) error {
	h := &c.holds
	h.guards++
	guard := savepointEntry{name: fmt.Sprint("SEAMBUS_WRITTEN_", h.guards), guard: true}
	h.savepoints = append(h.savepoints, guard) // if the statement fails, so does the commit
	return c.run(ctx, `SAVEPOINT `+guard.name)
}

// checkGuardsAfter checks the guards that the release of a savepoint would delete.
func (c *conn) checkGuardsAfter(ctx context.Context, name string) error {
	i := c.holds.find(name)
	if i < 0 || !slices.ContainsFunc(c.holds.savepoints[i:], isGuard) {
		return nil
	}
	if err := c.detectRollback(ctx); err != nil || c.holds.lost { // if it is lost, the commit fails
		return err
	}
	return c.checkGuards(ctx, i)
}

// checkGuards releases the guards from an index on. That also deletes later savepoints, so it is
// only called before a statement that deletes them anyway.
func (c *conn) checkGuards(ctx context.Context, from int) error {
	h := &c.holds
	for i := len(h.savepoints) - 1; i >= from; i-- {
		if !h.savepoints[i].guard {
			continue
		}
		if err := c.run(ctx, `RELEASE SAVEPOINT `+h.savepoints[i].name); err != nil {
			return fmt.Errorf("a statement may have undone recorded events: roll back, and send ROLLBACK TO as a statement of its own: %w", err)
		}
		h.savepoints = h.savepoints[:i]
	}
	return nil
}

package simulation

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/systest/model"
)

// With the feature hooks, every subscription that stores its dead letters in the inbox has a dead-letter
// hook. The hook writes a row. For some events it then fails or panics, so that a missing rollback shows.

const createHookEffects = `CREATE TABLE hooked (grp text, id text)`

// forgetHooks lists the features that can delete the record that a hook has run, or reuse an event's ID.
var forgetHooks = []string{"consumer-restore", "producer-restore", "inbox-retention", "outbox-retention", "shared-ids", "twins"}

func drawHooks(d dice, without []string) {
	if p := d.plan; d.chance(40) && !slices.Contains(without, "hooks") && !slices.ContainsFunc(forgetHooks, p.has) {
		p.features = append(p.features, "hooks")
	}
}

func (w *world) prepareHooks() {
	if w.plan.has("hooks") {
		_, err := w.plain.ExecContext(w.ctx, createHookEffects)
		w.must(err)
		w.note(func(h *model.History) { h.Hooks = true })
	}
}

// hookFailure returns 0 if the event's hook returns an error, 1 if it panics, and more if it succeeds.
func hookFailure(id string) uint32 { return crc32.ChecksumIEEE([]byte(id)) % 6 }

func (p *process) hook() bus.SubscribeOption {
	return bus.OnDeadLetter(func(ctx context.Context, e scripted, _ error) error {
		id := e.content().ID
		_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO hooked VALUES ('%s', '%s')`, p.service.Name, id))
		switch {
		case err != nil || hookFailure(id) > 1:
			return err
		case hookFailure(id) == 1:
			panic(errScripted)
		}
		return errScripted
	})
}

func (w *world) observeHooks(s *model.State) (err error) {
	if !w.plan.has("hooks") {
		return nil
	}
	dead, err := w.inbox.Parked(w.quiet, inbox.Filter{State: inbox.StateDead, Limit: all})
	if err != nil {
		return err
	}
	for i := range dead {
		if p := &dead[i]; strings.Contains(p.Reason, "dead-letter hook failed") {
			s.FailedHooks = append(s.FailedHooks, model.Hook{Group: p.Group, ID: p.ID, MustFail: hookFailure(p.ID) <= 1})
		}
	}
	rows, err := w.db.QueryContext(w.quiet, `SELECT grp, id FROM hooked`)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var h model.Hook
		if err := rows.Scan(&h.Group, &h.ID); err != nil {
			return err
		}
		h.MustFail = hookFailure(h.ID) <= 1
		s.Hooks = append(s.Hooks, h)
	}
	return rows.Err()
}

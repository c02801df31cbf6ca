package inbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/safetext/errtext"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/middleware"
)

// A dead-letter hook runs in the transaction that stores the dead letter. If it fails, that
// transaction is rolled back, and a second one stores the dead letter with the hook's error. A
// savepoint would not be enough: drivers close the connection when a statement times out, and a
// deferred constraint fails only at the commit.

const (
	hookTimeout = 5 * time.Second
	// maxHookStarts limits how often a hook may crash the process or lose its connection. Otherwise
	// the dead letter would never be stored.
	maxHookStarts = 5
	// hookSource is the source under which the starts of hooks are counted in the table of attempts.
	hookSource = "seambus:hook"
)

var errHookInterrupted = event.Disclose(fmt.Errorf("it was interrupted %d times by a crash or a database failure", maxHookStarts))

// hookRun is the state of the hook while one dead letter is stored.
type hookRun struct {
	fn      consume.Hook
	due     bool  // the current transaction has stored the dead letter, and no hook has committed for it yet
	called  bool  // fn was called, in any transaction
	failure error // if set, the dead letter shows it, and fn is not called
}

// annotate adds the hook's state to a dead letter. earlier is the history that the event had as a
// previous dead letter. r may be nil.
func (r *hookRun) annotate(p *store.Parked, earlier []event.Failure) {
	switch {
	case slices.ContainsFunc(earlier, func(f event.Failure) bool { return f.HookDone }):
		markHookDone(p) // again, because the history keeps only its newest entries
	case r == nil:
	case r.failure != nil:
		p.Reason = column(p.Reason+"; "+store.HookFailed+": "+errtext.Clean(r.failure), 4*longBytes)
	default:
		markHookDone(p)
		r.due = true
	}
}

func markHookDone(p *store.Parked) {
	if p.History = slices.Clone(p.History); len(p.History) == 0 {
		p.History = []event.Failure{{Attempt: p.Attempts, Time: time.Now().UTC(), Class: p.Class, Reason: p.Reason}}
	}
	p.History[len(p.History)-1].HookDone = true
}

// putDeadWithHook is putDead for a subscription that has a hook.
func (in *Inbox) putDeadWithHook(ctx context.Context, letter *store.Parked, o putOptions) (stored bool, err error) {
	if o.hook.failure == nil {
		if stored, err = in.tryHook(ctx, letter, o); o.hook.failure == nil {
			return stored, err
		}
		in.log.Get().ErrorContext(ctx, "dead-letter hook failed",
			"topic", letter.Topic, "group", letter.Group, "event_id", letter.ID, "error", errtext.Clean(o.hook.failure))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), consume.PutTimeout(letter.Message)) // the hook may have used up the time
	defer cancel()
	if stored, err = in.putDeadAlone(ctx, letter, o); err == nil {
		_ = in.Attempts().Forget(ctx, hookKey(letter)) // otherwise the count expires
	}
	return stored, err
}

func hookKey(p *store.Parked) middleware.Key {
	return middleware.Key{Group: p.Group, Topic: p.Topic, Source: hookSource, ID: event.DeriveID(p.ID, p.Source)}
}

// tryHook stores the dead letter together with the hook's writes. If the hook is the reason why
// that fails, tryHook sets o.hook.failure. After any other error, the event must be redelivered.
func (in *Inbox) tryHook(ctx context.Context, letter *store.Parked, o putOptions) (stored bool, err error) {
	defer in.slots.enter(ctx, letter.Group, letter.Topic)() // a hook occupies a connection as a handler does
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), consume.PutTimeout(letter.Message)+hookTimeout)
	defer cancel()
	starts, key := in.Attempts(), hookKey(letter)
	n, err := starts.Begin(ctx, key)
	if err != nil {
		return false, err
	}
	if n > maxHookStarts {
		o.hook.failure = errHookInterrupted
		return false, nil
	}
	t := &hookTx{in: in, letter: letter, options: o}
	switch err = t.run(ctx); {
	case err == nil:
		_ = starts.Forget(ctx, key) // otherwise the count expires
	case !o.hook.called:
		_ = starts.GiveBack(ctx, key) // otherwise the hook has one start fewer
	case t.hookFailed:
		o.hook.failure = err
	}
	return t.stored, err
}

// hookTx stores a dead letter and calls its hook in one transaction.
type hookTx struct {
	in      *Inbox
	letter  *store.Parked
	options putOptions

	stored     bool
	hookFailed bool // the error of the latest transaction is the hook's, not the database's
}

func (t *hookTx) run(ctx context.Context) error {
	server, err := failover.Delivered.From(ctx).ServerFor(ctx, t.in.db)
	if err != nil {
		return err
	}
	defer t.in.queue.enter(ctx)()
	err = breakFence(ctx, dialect.RetryDeadlocks(ctx, func() error { return t.transact(ctx, server) }))
	if s := consume.From(ctx); s != nil && s.Decrypted && t.options.hook.called { // the error may quote the payload
		return consume.Conceal(err)
	}
	return err
}

func (t *hookTx) transact(ctx context.Context, server int64) (err error) {
	s, hook := t.in.store, t.options.hook
	hook.due, t.hookFailed = false, false
	tx, err := s.Pool.BeginForHandler(ctx, s.OwnLevel())
	if err != nil {
		return err
	}
	defer func() { tx.End(err) }()
	if err := tx.LimitIdle(hookTimeout + t.in.idleLimit(t.letter)); err != nil {
		return err
	}
	if err := s.CheckServer(ctx, tx.SQL, server); err != nil {
		return err
	}
	if t.stored, err = t.in.writeDead(ctx, tx.SQL, t.letter, t.options); err != nil {
		return err
	}
	if !hook.due {
		return tx.Commit()
	}
	if err := s.Watch.Begin(ctx, tx.SQL); err != nil {
		return err
	}
	return t.callAndCommit(ctx, tx)
}

func (t *hookTx) callAndCommit(ctx context.Context, tx *dbpool.Tx) error {
	shared := t.in.share(tx, time.Now(), t)
	limited, cancel := context.WithTimeout(consume.WithTransaction(ctx, shared), hookTimeout)
	defer cancel()
	t.options.hook.called = true
	err := t.options.hook.fn(limited)
	err = cmp.Or(err, shared.End())
	if died := crash.At(ctx, crash.Handled); died != nil {
		return died
	}
	if err != nil {
		timedOut := limited.Err() != nil // drivers then close the connection
		rollback := tx.Rollback()
		disconnected := t.in.store.Shared() && rollback != nil && !errors.Is(rollback, sql.ErrTxDone)
		t.hookFailed = timedOut || !disconnected && !isTransient(err)
		return t.in.explain(limited, err)
	}
	if err := t.in.store.Watch.Commit(ctx, tx); err != nil {
		t.hookFailed = ctx.Err() != nil || !isTransient(err) && !dialect.TroubleOf(err).IsDown() && !dialect.NotStatementsFault(err)
		return err
	}
	tx.End(nil) // what follows may need the connection
	shared.Committed()
	return nil
}

// isTransient reports whether the database may accept the same transaction later.
func isTransient(err error) bool {
	trouble := dialect.TroubleOf(err)
	return trouble == dialect.Deadlock || trouble == dialect.ReadOnly || trouble == dialect.DiskFull
}

// Of implements [consume.Claims]. The hook's follow-up events need IDs that differ from those that
// the handler derives after a redrive.
func (t *hookTx) Of(*event.Envelope) (consume.Claim, bool) {
	p := t.letter
	return consume.Claim{Topic: p.Topic, Group: p.Group, ID: p.ID, Generation: p.Message.Metadata[header.Generation] + " dead-letter hook"}, true
}

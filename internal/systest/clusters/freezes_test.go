package clusters

import (
	"fmt"
	"syscall"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// silenceConnections forwards nothing more on the open connections, some of which have a handler's
// transaction. New connections work at once.
func silenceConnections(w *world) {
	unlock := w.blockHandlers()
	_, session := w.awaitBlocked(consumer)
	w.db.proxy.Silence()
	unlock()
	w.isBack()
	await.Work(2 * time.Second)
	if !w.idleWithLocks(session) {
		w.t.Fatal("no transaction is left on a silent connection")
	}
}

func freezeInHandler(w *world) { w.freeze(consumer, "effects") }
func freezeInPublish(w *world) { w.freeze(producer, "seambus_log") }

// freezeInLease stops a relay in the transaction that renews its leases. On PostgreSQL a relay needs
// one only after a change, such as a late renewal. Only that transaction deletes expired relays.
func freezeInLease(w *world) {
	if w.engine != postgres {
		w.freeze(producer, "seambus_outbox_leases")
		return
	}
	w.db.primary.exec(`CREATE TABLE renewals (n int)`,
		`CREATE FUNCTION renewal() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path FROM CURRENT
		AS 'BEGIN INSERT INTO renewals VALUES (1); RETURN NULL; END'`,
		`CREATE TRIGGER renewal BEFORE DELETE ON seambus_outbox_relays EXECUTE FUNCTION renewal()`)
	w.freeze(producer, "renewals", `UPDATE seambus_outbox_relays SET expires_at = now()`)
}

// freeze stops a process in a transaction that writes to a table. The other process must take over.
// Then the frozen one continues with what it was doing. The statements cause that transaction.
func (w *world) freeze(r role, table string, statements ...string) {
	var p *process
	var session int
	w.await("a "+string(r)+" is frozen in a transaction", func() bool {
		unlock := w.lock(table)
		w.db.primary.exec(statements...)
		p, session = w.awaitBlocked(r)
		check(w.t, p.cmd.Process.Signal(syscall.SIGSTOP))
		w.beginFault()
		unlock()
		await.Work(500 * time.Millisecond)
		if p.frozen = w.idleWithLocks(session); !p.frozen {
			check(w.t, p.cmd.Process.Signal(syscall.SIGCONT))
		}
		return p.frozen
	})
	w.back = w.began
	w.notef("%s is frozen and has locks", p.name)
	w.awaitFlow()
	check(w.t, p.cmd.Process.Signal(syscall.SIGCONT))
	p.frozen, p.thawed = false, true
}

// blockHandlers returns when handlers wait in their transactions.
func (w *world) blockHandlers() (unlock func()) {
	unlock = w.lock("effects")
	w.awaitBlocked(consumer)
	await.Work(time.Second) // more handlers begin, and the pools grow
	return unlock
}

// lock makes writers of a table wait.
func (w *world) lock(table string) (unlock func()) {
	conn, err := w.db.primary.db.Conn(w.t.Context())
	check(w.t, err)
	w.t.Cleanup(func() { _ = conn.Close() })
	_, err = conn.ExecContext(w.t.Context(), fmt.Sprintf(w.engine.lock, table))
	check(w.t, err)
	return func() {
		_, err := conn.ExecContext(w.t.Context(), w.engine.unlock)
		check(w.t, err)
		check(w.t, conn.Close())
	}
}

func (w *world) awaitBlocked(r role) (p *process, session int) {
	w.await("a "+string(r)+" waits for the lock", func() bool {
		for _, p = range w.running(r) {
			if session = w.db.primary.count(w.engine.waiting, p.name); session != 0 {
				return true
			}
		}
		return false
	})
	return p, session
}

func (w *world) idleWithLocks(session int) bool {
	return w.db.primary.count(w.engine.idleWithLocks, session) > 0
}

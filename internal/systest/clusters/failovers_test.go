package clusters

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// switchOver makes the replica the primary. The address leads to the former primary for so long
// that Health must report it, and connections to that server stay open afterwards.
func switchOver(w *world) {
	d := w.db
	if d.engine == postgres {
		d.do("down", "postgres")
		check(w.t, os.WriteFile(filepath.Join(d.dir, "postgres", "data", "standby.signal"), nil, 0o666))
		d.do("up", "postgres")
	} else {
		d.primary.exec(`SET GLOBAL read_only = ON`)
	}
	await.Work(recovery + probePeriod + 2*time.Second)
	readOnly := regexp.MustCompile(w.health)
	refused := 0
	for _, l := range w.lines(w.began, w.running(producer)...) {
		if l.Msg == "service: write failed" && readOnly.MatchString(l.Error) {
			refused++
		}
	}
	if refused == 0 {
		w.t.Fatal("the former primary has refused no write")
	}
	w.notef("the former primary has refused %d writes", refused)
	for _, r := range []role{producer, consumer} {
		if out, err := w.seambus("check", "--config", w.file(r)).CombinedOutput(); err == nil || !readOnly.Match(out) {
			w.t.Errorf("check does not say that the %s's database is read-only: %v\n%s", r, err, out)
		}
	}
	w.promote()
}

func failOverWithoutLoss(w *world) {
	d := w.db
	d.primary.exec(d.engine.synchronize...)
	w.await("the replica is synchronous", func() bool { return d.primary.count(d.engine.synchronous) == 1 })
	w.awaitFlow()
	w.beginFault()
	if lost := w.failOver(); lost > 0 {
		w.t.Fatalf("the synchronous replica lacks %d rows", lost)
	}
}

func failOverWithLoss(w *world) {
	d := w.db
	committed := d.primary.committed()
	w.await("the replica has caught up", func() bool { return d.replica.committed() >= committed })
	if w.only == "" {
		// The replica gets events without their effects. Only then a consumer can skip them.
		unlock := w.blockHandlers()
		await.Work(keysOfAProducer * 200 * time.Millisecond)
		d.replica.exec(d.engine.detach...)
		await.Work(500 * time.Millisecond)
		unlock()
	} else {
		d.replica.exec(d.engine.detach...)
	}
	w.awaitFlow()
	if lost := w.failOver(); lost <= 0 {
		w.t.Fatal("the failover has lost no commit")
	}
}

// failOver kills the primary while handlers run. It returns how many rows are lost, at least.
func (w *world) failOver() (lost int) {
	d := w.db
	if w.only != producer {
		w.blockHandlers() // the lock ends with the server
	}
	before, former := d.primary.committed(), d.primary
	d.do("crash", d.engine.server)
	if former.db.Ping() == nil {
		w.t.Fatal("the primary still answers")
	}
	lost = before - w.promote()
	w.notef("the failover has lost %d rows", max(lost, 0))
	return lost
}

func (p pool) committed() int {
	return p.count(`SELECT (SELECT count(*) FROM writes) + (SELECT count(*) FROM effects)`)
}

// promote sends new connections to the replica. It returns the number of rows that the replica had.
func (w *world) promote() (committed int) {
	d := w.db
	if d.engine == mariadb {
		w.await("the replica has applied what it has received", func() bool {
			return d.replica.count(`SELECT count(*) FROM information_schema.processlist WHERE state LIKE 'Slave has read all relay log%'`) == 1
		})
	}
	d.replica.exec(d.engine.promote...)
	d.primary, committed = d.replica, d.replica.committed()
	if d.pooler {
		d.redirectPooler()
	} else {
		d.proxy.Redirect(w.t, d.engine.dialect, d.at(d.engine.server+"-replica", "shop").DSN)
	}
	return committed
}

// redirectPooler keeps the connections of idle clients, so nothing tells them of the failover.
func (d *database) redirectPooler() {
	file := filepath.Join(d.dir, "pgbouncer", "ini")
	text, err := os.ReadFile(file)
	check(d.t, err)
	target := func(server string) string { return strings.Replace(d.address(server), ":", " port=", 1) }
	check(d.t, os.WriteFile(file, []byte(strings.Replace(string(text), target("postgres"), target("postgres-replica"), 1)), 0o644))
	d.open("pgbouncer", "pgbouncer").exec(`RELOAD`)
}

package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// fullDisk is the variable with the path of a small file system. scripts/fulldisk puts the servers'
// data there.
const fullDisk = "SEAMBUS_TEST_FULL_DISK"

// TestFullDiskLosesNothing fills the disk of the database server while events are recorded and
// published.
func TestFullDiskLosesNothing(t *testing.T) {
	dir := os.Getenv(fullDisk)
	if dir == "" {
		t.Skip("needs servers on a small file system of their own: run scripts/fulldisk as root")
	}
	t.Run("sqlite", func(t *testing.T) {
		path := filepath.Join(dir, "sqlite")
		check(t, os.MkdirAll(path, 0o700))
		d := dialecttest.Database{Name: dialect.SQLite, Driver: "sqlite", DSN: "file:" + filepath.Join(path, "x.db") +
			"?_pragma=journal_mode(WAL)&_pragma=synchronous(NORMAL)&_pragma=busy_timeout(10000)&_txlock=immediate"}
		fillUp(t, dir, d, func() {})
	})
	t.Run("postgres", func(t *testing.T) {
		d, p := dialecttest.Behind(t, dialecttest.Postgres(t))
		fillUp(t, dir, d, func() { revive(t, p, dialect.Postgres) })
	})
	t.Run("mysql", func(t *testing.T) {
		d, p := dialecttest.Behind(t, dialecttest.MySQL(t))
		fillUp(t, dir, d, func() { revive(t, p, dialect.MySQL) })
	})
}

func fillUp(t *testing.T, dir string, d dialecttest.Database, again func()) {
	t.Helper()
	db := d.Migrated(t, dialect.SetOutbox)
	f, j := newFake(), new(journal)
	box := newBox(t, db, f, logged(j), outbox.WithLeaseTTL(time.Second))
	start(t, t.Context(), box)
	record(t, box, keyed("before", 100)...)
	f.await(t, 100)
	called, full := make(chan struct{}), make(chan struct{})
	once := sync.OnceFunc(func() { close(called) })
	f.onCall = func(context.Context, string, []*message.Message) error {
		once()
		<-full
		return nil
	}
	record(t, box, keyed("during", 5000)...)
	<-called

	ballast := fillDisk(t, dir)
	close(full) // the calls return, and the relay must mark their rows
	committed, refused := 0, error(nil)
	pad := strings.Repeat("x", 200_000)
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); {
		err := tryRecord(box, note{Key: "full", N: committed + 1, ID: fmt.Sprintf("full-%d", committed+1), Pad: pad})
		if err != nil {
			refused = err
			break
		}
		committed++
	}
	t.Logf("%d events of 200 kB were recorded on a full disk, then: %v", committed, refused)
	if refused == nil {
		t.Fatal("nothing was refused, so the disk was not full")
	}
	if why := dialect.TroubleOf(refused); why != dialect.DiskFull {
		t.Logf("the error does not say that the disk is full, but %q", why)
	}
	await.That(t, "the relay fails too", func() bool { return j.has("WARN", "trying again") })
	check(t, os.Remove(ballast))
	await.Success(t, "events are recorded again", func() error {
		again() // a server that is still crashing looks as if it were running
		return tryRecord(box, keyed("after", 5)...)
	})
	await.That(t, "every event is marked", func() bool {
		var open int
		return db.QueryRow("SELECT count(*) FROM seambus_outbox WHERE state <> 3").Scan(&open) == nil && open == 0
	})
	ids := perKey(f.all())
	wantOrder(t, ids["before"], "before", 100)
	wantOrder(t, ids["during"], "during", 5000)
	wantOrder(t, ids["after"], "after", 5)
	unsure := count(t, db, "partition_key = 'full'") // the commit may have succeeded although it returned an error
	if unsure != committed && unsure != committed+1 {
		t.Errorf("%d rows are there of %d that were committed", unsure, committed)
	}
	wantOrder(t, ids["full"], "full", unsure)
	t.Logf("%d sends of %d rows; the relay's log: %d lines", len(f.all()), count(t, db, "1 = 1"), j.lines())
	t.Log(j.String())
}

// fillDisk writes a file until the disk is full.
func fillDisk(t *testing.T, dir string) (path string) {
	t.Helper()
	path = filepath.Join(dir, "ballast")
	out, err := os.Create(path)
	check(t, err)
	defer out.Close()
	for size := 1 << 20; size > 0; {
		if _, err := out.Write(make([]byte, size)); err != nil {
			if !errors.Is(err, syscall.ENOSPC) {
				t.Fatal(err)
			}
			size /= 16
		}
	}
	return path
}

// revive starts the server if it has stopped. The server may then have another port.
func revive(t *testing.T, p *dialecttest.Proxy, name dialect.Name) {
	t.Helper()
	service, variable := "postgres", dialecttest.PostgresVariable
	if name == dialect.MySQL {
		service, variable = "mariadb", dialecttest.MySQLVariable
	}
	out, err := exec.Command("../scripts/services", "up", service).CombinedOutput()
	t.Logf("%s", out)
	check(t, err)
	out, err = exec.Command("../scripts/services", "env", service).Output()
	check(t, err)
	for line := range strings.Lines(string(out)) {
		if _, dsn, found := strings.Cut(strings.TrimSpace(line), variable+"="); found {
			p.Redirect(t, name, strings.Trim(dsn, "'"))
		}
	}
}

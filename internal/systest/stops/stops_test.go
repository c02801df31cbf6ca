package stops_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestStopsDuringBusyHandlersCrashNothingAndLoseNothing(t *testing.T) {
	d := dialecttest.Postgres(t)
	db := d.Open(t)
	_, err := db.Exec(`CREATE TABLE effects (n serial, run integer, key integer)`)
	must(t, err)
	path := filepath.Join(t.TempDir(), "seambus.yaml")
	must(t, os.WriteFile(path, []byte(file), 0o600))

	stops := testlevel.Size(0, 4, 100)
	for run := range stops {
		s := start(t, path, d.DSN, run)
		s.await(t, "the endless handlers are busy", func() bool { return s.logged(busyLine) >= endlessKeys })
		s.stop(t)
	}

	// One more run finishes the cancelled events. Its own endless events must leave nothing.
	want := stops*keys + keys - endlessKeys
	last := start(t, path, d.DSN, stops)
	last.await(t, "each event has taken effect", func() bool {
		var events int
		must(t, db.QueryRow(`SELECT count(DISTINCT (run, key)) FROM effects`).Scan(&events))
		return events >= want && last.logged(busyLine) >= endlessKeys
	})
	last.stop(t)
	var effects, disordered int
	must(t, db.QueryRow(`SELECT count(*), count(*) FILTER (WHERE run <> place)
		FROM (SELECT run, row_number() OVER (PARTITION BY key ORDER BY n) - 1 AS place FROM effects) AS placed`).Scan(&effects, &disordered))
	if effects != want || disordered > 0 {
		t.Errorf("%d effects, %d of them in the wrong place of their key; want %d in order", effects, disordered, want)
	}
}

// service is one run of the service in its own process.
type service struct {
	run   int
	cmd   *exec.Cmd
	log   *await.Buffer
	ended chan struct{}
}

func start(t *testing.T, path, url string, run int) *service {
	t.Helper()
	s := &service{run: run, cmd: exec.CommandContext(t.Context(), os.Args[0]), log: new(await.Buffer), ended: make(chan struct{})}
	s.cmd.Env = append(os.Environ(), fileVariable+"="+path, urlVariable+"="+url, fmt.Sprint(runVariable, "=", run))
	s.cmd.Stderr = s.log
	must(t, s.cmd.Start())
	go func() {
		defer close(s.ended)
		s.cmd.Wait() // stop reads the exit status
	}()
	t.Cleanup(func() { <-s.ended }) // after a failure, the end of the context kills the process
	return s
}

func (s *service) logged(line string) int { return strings.Count(s.log.String(), line) }

// await fails the test if the process ends before the fact is true.
func (s *service) await(t *testing.T, what string, fact func() bool) {
	t.Helper()
	happened := false
	await.Until(func() bool {
		select {
		case <-s.ended:
			return true
		default:
			happened = fact()
			return happened
		}
	})
	if !happened {
		t.Fatalf("never happened in run %d: %s\n%s", s.run, what, s.log)
	}
}

// stop fails the test after a panic or a data race, because both change the exit status.
func (s *service) stop(t *testing.T) {
	t.Helper()
	must(t, s.cmd.Process.Signal(syscall.SIGTERM))
	await.Receive(t, "the process ends", s.ended)
	if !s.cmd.ProcessState.Success() || s.logged(stoppedLine) == 0 || s.logged("panic") > 0 {
		t.Fatalf("run %d has ended with %v\n%s", s.run, s.cmd.ProcessState, s.log)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

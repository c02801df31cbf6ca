package clusters

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// process is one run of the program in service.
type process struct {
	role      role
	name, log string
	cmd       *exec.Cmd
	input     io.WriteCloser
	frozen    bool
	thawed    bool
}

// startAll starts the consumers first, because SNS drops events of groups that it does not know.
func (w *world) startAll() {
	w.start(consumer)
	w.start(producer)
}

// start starts two processes and waits until they are ready.
func (w *world) start(r role, settings ...string) {
	for n := range 2 {
		w.startOne(r, fmt.Sprint(r, n+1), settings)
	}
}

func (w *world) startOne(r role, name string, settings []string) {
	w.awaitLine(w.launch(r, name, settings), "service: ready")
}

// launch starts a process and does not wait for it.
func (w *world) launch(r role, name string, settings []string) *process {
	p := &process{role: r, name: name}
	p.log = filepath.Join(w.dir, fmt.Sprintf("%s-%d.log", p.name, len(w.processes)))
	log, err := os.Create(p.log)
	check(w.t, err)
	p.cmd = exec.CommandContext(w.t.Context(), w.service, p.name, w.file(r))
	p.cmd.Env = slices.Concat(w.environment(p.name), w.variables, settings, []string{"SERVICE_GROUPS=" + strings.Join(w.groups, " ")})
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.input, err = p.cmd.StdinPipe()
	check(w.t, err)
	check(w.t, p.cmd.Start())
	check(w.t, log.Close())
	w.t.Cleanup(func() { _ = p.cmd.Wait() }) // after a failure, the end of the context kills the process
	w.processes = append(w.processes, p)
	return p
}

// deploy writes the role's file again, and replaces its processes one after the other.
func (w *world) deploy(r role, settings ...string) {
	w.configure(r)
	for _, p := range w.running(r) {
		w.shutDown(p)
		w.startOne(r, p.name, settings)
	}
	w.notef("the %ss are deployed", r)
}

func (w *world) running(r role) []*process {
	return slices.DeleteFunc(slices.Clone(w.processes), func(p *process) bool { return p.role != r || p.frozen || p.cmd.ProcessState != nil })
}

func (w *world) endLoad() {
	for _, p := range w.running(producer) {
		_, err := fmt.Fprintln(p.input)
		check(w.t, err)
	}
	for _, p := range w.running(producer) {
		w.awaitLine(p, "service: load ended")
	}
}

func (w *world) stop(r role) { w.shutDown(w.running(r)...) }

func (w *world) shutDown(processes ...*process) {
	for _, p := range processes {
		check(w.t, p.input.Close())
	}
	for _, p := range processes {
		timer := time.AfterFunc(2*time.Minute, func() { _ = p.cmd.Process.Kill() })
		if err := p.cmd.Wait(); err != nil {
			w.t.Errorf("%s did not shut down: %v", p.name, err)
		}
		timer.Stop()
	}
}

// line is a line of a process's log.
type line struct {
	Time                    time.Time
	Level, Msg, Part, Error string
	ID                      string // of an event
}

func (w *world) lines(since time.Time, processes ...*process) (all []line) {
	for _, p := range processes {
		log, err := os.ReadFile(p.log)
		check(w.t, err)
		for text := range bytes.Lines(log) {
			var l line
			_ = json.Unmarshal(text, &l) // a line without a time is incomplete, or from MySQL's driver
			if l.Msg == "service: failed" || bytes.HasPrefix(text, []byte("panic: ")) {
				w.t.Fatalf("%s has ended: %s", p.name, text)
			}
			if l.Time.After(since) {
				all = append(all, l)
			}
		}
	}
	return all
}

func (w *world) awaitLine(p *process, msg string) {
	w.await(p.name+" logs "+msg, func() bool {
		return slices.ContainsFunc(w.lines(time.Time{}, p), func(l line) bool { return l.Msg == msg })
	})
}

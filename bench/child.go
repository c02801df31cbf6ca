package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"syscall"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

// childVariable makes this program run one experiment and write the result to a file. The value
// describes the experiment as JSON. Each experiment has its own process, so its memory or a hang
// does not affect the next one.
const childVariable = "SEAMBUS_BENCH_CHILD"

// childPlan describes the work of a child process.
type childPlan struct {
	Name    string            `json:"name"`
	Size    frame.Size        `json:"size"`
	Rounds  int               `json:"rounds"`
	Missing map[string]string `json:"missing"`
	Verbose bool              `json:"verbose"`
	Profile string            `json:"profile"`
	Result  string            `json:"result"` // file
}

// child runs an experiment in a child process. After the timeout it kills this process and all
// processes that it started.
func (o *options) child(ctx context.Context, e frame.Experiment, missing map[string]string) frame.Result {
	began := time.Now()
	result, err := o.runChild(ctx, e, missing)
	if err != nil {
		result.Name, result.Error, result.Took = e.Name, err.Error(), time.Since(began)
	}
	return result
}

func (o *options) runChild(ctx context.Context, e frame.Experiment, missing map[string]string) (result frame.Result, err error) {
	dir, err := os.MkdirTemp("", "seambus-bench-")
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, "result.json")
	profile := ""
	if o.profile != "" {
		if profile, err = filepath.Abs(filepath.Join(o.profile, e.Name+".pprof")); err != nil {
			return result, err
		}
	}
	text, err := json.Marshal(childPlan{e.Name, o.size, o.roundsOf(e), missing, o.verbose, profile, file})
	if err != nil {
		return result, err
	}
	self, err := os.Executable()
	if err != nil {
		return result, err
	}
	timed, cancel := context.WithTimeout(ctx, o.timeoutOf(e))
	defer cancel()
	cmd := exec.CommandContext(timed, self) //nolint:gosec // this very program
	cmd.Env = append(os.Environ(), childVariable+"="+string(text), "TMPDIR="+dir)
	var stderr tail
	cmd.Stderr = &stderr
	if o.verbose {
		cmd.Stderr = os.Stderr
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	alive, err := cmd.StdinPipe() // closed by the system if this process dies, so the child notices it
	if err != nil {
		return result, err
	}
	defer func() { _ = alive.Close() }()
	err = cmd.Run()
	if timed.Err() != nil && ctx.Err() == nil {
		return partial(file), fmt.Errorf("stopped after the timeout of %v", o.timeoutOf(e))
	}
	if ctx.Err() != nil {
		return partial(file), ctx.Err()
	}
	if err != nil {
		return partial(file), fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
	}
	return read(file)
}

// partial returns the results that a child had saved before it failed.
func partial(file string) frame.Result {
	result, err := read(file)
	if err != nil {
		return frame.Result{}
	}
	return result
}

func read(file string) (result frame.Result, err error) {
	text, err := os.ReadFile(file) //nolint:gosec // this program made the directory
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	return result, err
}

// tail is a writer that keeps only the end of the text.
type tail struct{ bytes.Buffer }

// Write adds p and drops old text.
func (t *tail) Write(p []byte) (int, error) {
	const limit = 4 << 10
	n, err := t.Buffer.Write(p)
	if t.Len() > 2*limit {
		kept := bytes.Clone(t.Bytes()[t.Len()-limit:])
		t.Reset()
		t.Buffer.Write(kept)
	}
	return n, err
}

// beChild is the main function of a child process. It saves the result after each case, so a hang
// loses only the current case.
func beChild(text string) error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = syscall.Kill(0, syscall.SIGKILL) // the parent has ended: kill this process and all that it started
	}()
	var o childPlan
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return fmt.Errorf("%s: %w", childVariable, err)
	}
	if err := os.Unsetenv(childVariable); err != nil { // processes that this one starts must not run experiments
		return err
	}
	e, ok := all()[o.Name]
	if !ok {
		return fmt.Errorf("no experiment is called %q", o.Name)
	}
	if o.Profile != "" {
		stop, err := profile(o.Profile)
		if err != nil {
			return err
		}
		defer stop()
	}
	var failed error
	e.Run(ctx, frame.Plan{
		Size: o.Size, Rounds: o.Rounds, Missing: o.Missing, Log: logger(o.Verbose),
		Save: func(r frame.Result) { failed = write(o.Result, r) },
	})
	return failed
}

// profile writes a CPU profile until stop is called.
func profile(file string) (stop func(), err error) {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil { //nolint:gosec // readable for all users
		return nil, err
	}
	f, err := os.Create(file) //nolint:gosec // the user chooses the path
	if err != nil {
		return nil, err
	}
	return func() { pprof.StopCPUProfile(); _ = f.Close() }, pprof.StartCPUProfile(f)
}

func write(file string, r frame.Result) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	next := file + ".next"
	if err := os.WriteFile(next, text, 0o600); err != nil {
		return err
	}
	return os.Rename(next, file)
}

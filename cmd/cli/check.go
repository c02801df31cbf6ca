package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
)

// errWrong is the error of `check` after it has printed problems.
var errWrong = errors.New("the configuration has problems")

type checkFlags struct {
	configFlags
	offline bool
	asJSON  bool
	timeout time.Duration
}

func checkCommand(own ownDrivers) *cobra.Command {
	f := new(checkFlags)
	f.own = own
	c := &cobra.Command{
		Use: "check", Short: "Check a configuration, its databases and its broker, and change nothing", Args: usage(cobra.NoArgs),
		Long: `Reads a configuration as a service would, with the same environment variables, and checks it: Do databases and broker answer? Are the
tables migrated? Do topics and queues exist? Are the rights on them sufficient, and the limits of the servers high enough? Are ids kept
for as long as the broker may deliver an event again? The command prints all problems at once, each with file, line and remedy. It never
prints secrets. It cannot check the topics to which a program publishes, or that the program has a handler for each subscription, because
only the program knows these. The program checks them when it starts.

A missing topic or queue that the service may create is a warning, because it is normal before the first start.

Warnings do not prevent the start. For example, a variable that begins with SEAMBUS_ and sets no key may belong to the program, and a group
of the transport sql that no process runs may belong to a service that starts next.

The exit code is 0 if there are no problems, also with warnings, 6 if there are some, and 2 if there was no configuration to check.`,
		Example: "  seambus check --config seambus.yaml\n  seambus check --config seambus.yaml --offline --json",
		RunE:    func(c *cobra.Command, _ []string) error { return f.run(c.Context(), c.OutOrStdout()) },
	}
	c.Flags().StringVar(&f.file, "config", "", "the configuration `FILE`")
	c.Flags().Var(&f.set, "set", "set a key of the configuration, for example transport=memory")
	c.Flags().BoolVar(&f.offline, "offline", false, "check only the file, and connect to nothing")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	c.Flags().DurationVar(&f.timeout, "timeout", 20*time.Second, "time limit for databases and broker together")
	return c
}

// verdict is the output of `check`.
type verdict struct {
	OK       bool             `json:"ok"`
	Problems []config.Problem `json:"problems"`
	Warnings []config.Problem `json:"warnings,omitempty"`
	Seen     []config.Seen    `json:"seen"`
}

func (f *checkFlags) run(ctx context.Context, out io.Writer) error {
	if f.timeout <= 0 {
		return fmt.Errorf("%w: --timeout is %v, want more than zero", errUsage, f.timeout)
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	v := verdict{Problems: []config.Problem{}, Seen: []config.Seen{}}
	cfg, err := f.load()
	if err == nil {
		v.Warnings = cfg.Warnings()
	}
	if err == nil && !f.offline {
		var found config.Findings
		found, err = config.Examine(ctx, cfg)
		v.Seen = append(v.Seen, found.Seen...)
		v.Warnings = append(v.Warnings, found.Warnings...)
	}
	if found, ok := errors.AsType[*config.Error](err); ok {
		v.Problems = found.Problems
	} else if err != nil {
		return err
	}
	v.OK = err == nil
	if err := f.print(out, v); err != nil {
		return err
	}
	if !v.OK {
		return errWrong
	}
	return nil
}

func counted(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

func (f *checkFlags) print(out io.Writer, v verdict) error {
	if f.asJSON {
		return printJSON(out, v)
	}
	for _, s := range v.Seen {
		sayf(out, "ok     %s: %s\n", s.Key, s.Text)
	}
	for _, p := range v.Problems {
		sayf(out, "wrong  %s\n", p)
	}
	for _, w := range v.Warnings {
		sayf(out, "warn   %s\n", w)
	}
	end := "no problems"
	switch {
	case !v.OK:
		end = counted(len(v.Problems), "problem")
	case len(v.Warnings) > 0:
		end = counted(len(v.Warnings), "warning")
	}
	_, err := fmt.Fprintf(out, "%s: %s\n", f.file, end)
	return err
}

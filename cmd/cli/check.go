package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/ops/system"
)

// errWrong is the error of `check` after it has printed problems.
var errWrong = errors.New("the config file has problems")

type checkFlags struct {
	configFlags
	offline bool
	asJSON  bool
	timeout time.Duration

	compared func() []system.Finding // of all files; the command runs once for each
}

func checkCommand(own ownDrivers) *cobra.Command {
	f := new(checkFlags)
	f.own = own
	c := &cobra.Command{
		Use: "check", Short: "Validate a config file and check its databases and broker (read-only)", Args: usage(cobra.NoArgs),
		Long: `Loads a config file as the service would, with the same environment variables, and checks that:

  - the databases and the broker are reachable, and their limits are high enough
  - the tables are migrated
  - topics and queues exist, and the permissions on them are sufficient
  - event IDs are retained for as long as the broker can redeliver an event

All problems are reported at once, each with its file, line and fix. Secrets are never printed.

The command cannot see your code, so it checks only the topics in the config file and in the latest 1,000 rows of each outbox. The service
itself verifies at startup that it has a handler for each subscription. A transport whose driver is not built into this CLI is reported as
"unknown", unless its name looks like a misspelling of a known one.

With several --config flags, the command also compares the services: each topic and group must use a single inbox, each subscription must
receive what the given producers publish, and the connection pools on each server must fit within its limits. Anything that cannot be
compared is reported as "unknown" and does not count as a problem.

Warnings do not prevent startup. For example, a missing topic or queue that the service may create is normal before its first run, a
SEAMBUS_ variable that matches no setting may belong to the application, and a group on the sql transport that has no running process may
belong to a service that is about to start.

Exit codes: 0 no problems (there may be warnings), 2 no config file to check, 6 problems found.`,
		Example: "  seambus check --config seambus.yaml\n  seambus check --config seambus.yaml --offline --json\n  seambus check --config shop.yaml --config billing.yaml",
		RunE: func(c *cobra.Command, _ []string) error {
			return f.run(c.Context(), c.OutOrStdout(), valuesOf(c, "config"))
		},
	}
	c.Flags().StringVar(&f.file, "config", "", "the config `FILE`")
	c.Flags().Var(&f.set, "set", "override a setting, for example transport=memory")
	c.Flags().BoolVar(&f.offline, "offline", false, "validate only the config file, without connecting to anything")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	c.Flags().DurationVar(&f.timeout, "timeout", 20*time.Second, "total timeout for the database and broker checks")
	return c
}

// verdict is the output of `check`.
type verdict struct {
	OK       bool             `json:"ok"`
	Problems []config.Problem `json:"problems"`
	Warnings []config.Problem `json:"warnings,omitempty"`
	Unknown  []config.Problem `json:"unknown,omitempty"`
	Seen     []config.Seen    `json:"seen"`
}

func (f *checkFlags) run(ctx context.Context, out io.Writer, files []string) error {
	if f.timeout <= 0 {
		return fmt.Errorf("%w: --timeout is %v, want more than zero", errUsage, f.timeout)
	}
	if all := (systemFiles{files: files, set: f.set, own: f.own, timeout: f.timeout}); f.compared == nil {
		whole := ctx
		f.compared = sync.OnceValue(func() []system.Finding { return all.compare(whole) })
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	v := verdict{Problems: []config.Problem{}, Seen: []config.Seen{}}
	cfg, err := f.load()
	if err == nil {
		v.Warnings = cfg.Warnings()
		v.Unknown = withoutDrivers(cfg)
	}
	if err == nil && !f.offline {
		var found config.Findings
		found, err = config.Examine(ctx, cfg)
		v.Seen = append(v.Seen, found.Seen...)
		v.Unknown = append(v.Unknown, found.Unknown...)
		v.Warnings = append(v.Warnings, found.Warnings...)
	}
	if found, ok := errors.AsType[*config.Error](err); ok {
		v.Problems = found.Problems
	} else if err != nil {
		return err
	}
	if cfg != nil && !f.offline {
		v.add(f.compared(), slices.Index(files, f.file))
	}
	v.OK = err == nil && len(v.Problems) == 0
	if err := f.print(out, v); err != nil {
		return err
	}
	if !v.OK {
		return errWrong
	}
	return nil
}

// add adds the findings about the file at this position. A finding about several files appears with each.
func (v *verdict) add(found []system.Finding, file int) {
	for _, f := range found {
		to := map[system.Level]*[]config.Problem{system.Critical: &v.Problems, system.Warning: &v.Warnings, system.Unknown: &v.Unknown}[f.Level]
		if slices.Contains(f.Services, file) {
			*to = append(*to, config.Problem{Text: printable(f.Text), Remedy: printable(f.Remedy)})
		}
	}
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
	for _, u := range v.Unknown {
		sayf(out, "unknown  %s\n", u)
	}
	end := "no problems"
	switch {
	case !v.OK:
		end = counted(len(v.Problems), "problem")
	case len(v.Warnings) > 0:
		end = counted(len(v.Warnings), "warning")
	}
	if len(v.Unknown) > 0 {
		end += fmt.Sprintf(", %d unknown", len(v.Unknown))
	}
	_, err := fmt.Fprintf(out, "%s: %s\n", f.file, end)
	return err
}

package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestAMistypedCommandIsWrongUsageInTheWholeTree(t *testing.T) {
	t.Parallel()
	refused := func(want string, args ...[]string) {
		line := append([]string{}, slices.Concat(args...)...) // for nil, cobra takes the arguments of the process
		if code, _, errOut := call(t, line...); code != exitUsage || !strings.Contains(errOut, want) {
			t.Errorf("seambus %v: exit %d, %q; want %d and %q", line, code, errOut, exitUsage, want)
		}
	}
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		path, stray := strings.Fields(c.CommandPath())[1:], []string{"oops"}
		const unknown = `unknown command "oops"`
		refused("invalid usage", path, stray, stray, stray) // no command takes three arguments
		refused(unknown, []string{"help"}, path, stray)
		for _, line := range [][]string{slices.Concat([]string{"help"}, path), slices.Concat(path, []string{"--help"})} {
			if code, out, _ := call(t, line...); code != exitOK || !strings.Contains(out, "Usage:") {
				t.Errorf("seambus %v: exit %d, %q; want the help", line, code, out)
			}
		}
		if c.HasSubCommands() {
			refused("invalid usage", path)
			for _, flag := range [][]string{nil, {"--help"}, {"--no-such-flag", "x"}} {
				refused(unknown, path, stray, flag)
			}
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(newRoot())
}

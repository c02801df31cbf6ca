package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// leafCommands returns the commands that have no subcommands, by their words after "seambus".
func leafCommands() map[string]*cobra.Command {
	all := make(map[string]*cobra.Command)
	for todo := newRoot().Commands(); len(todo) > 0; todo = append(todo[1:], todo[0].Commands()...) {
		if c := todo[0]; !c.HasSubCommands() {
			all[strings.TrimPrefix(c.CommandPath(), "seambus ")] = c
		}
	}
	return all
}

func TestNoCommandIgnoresARepeatedSelector(t *testing.T) {
	t.Parallel()
	for name, c := range leafCommands() {
		if len(c.ValidArgs) > 0 {
			name += " " + c.ValidArgs[0]
		}
		for _, flag := range []string{"config", "group", "id"} {
			if f := c.Flag(flag); f == nil || f.Value.Type() != "string" || (name == "metrics" || name == "create" || slices.Contains(readers, name)) && flag == "config" { // these read each file
				continue
			}
			code, _, errOut := call(t, append(words(name), "--"+flag, "a", "--"+flag, "b")...)
			if code != exitUsage || !strings.Contains(errOut, "--"+flag+" is specified 2 times") {
				t.Errorf("%s --%s: exit %d, %s", name, flag, code, errOut)
			}
		}
	}
}

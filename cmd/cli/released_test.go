package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seambus/seambus/internal/testkit/released"
)

func TestReleasedCommandsAndFlagsStay(t *testing.T) {
	t.Parallel()
	released.Check(t, "commands.txt", commandLines(newRoot()))
}

// commandLines has a line for each command, each alias and each flag with its type and default.
func commandLines(c *cobra.Command) []string {
	lines := []string{c.CommandPath()}
	for _, alias := range c.Aliases {
		lines = append(lines, strings.TrimSuffix(c.CommandPath(), c.Name())+alias)
	}
	for _, arg := range c.ValidArgs {
		lines = append(lines, c.CommandPath()+" "+arg)
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		line := fmt.Sprintf("%s --%s %s default %q", c.CommandPath(), f.Name, f.Value.Type(), f.DefValue)
		if f.Annotations[cobra.BashCompOneRequiredFlag] != nil {
			line += " required"
		}
		lines = append(lines, line)
		if f.Shorthand != "" {
			lines = append(lines, c.CommandPath()+" -"+f.Shorthand+" is --"+f.Name)
		}
	})
	for _, sub := range c.Commands() {
		lines = append(lines, commandLines(sub)...)
	}
	return lines
}

func TestReleasedRoutesOfTheMetricsServerStay(t *testing.T) {
	t.Parallel()
	mux, ok := (&exposition{}).handler().(*http.ServeMux)
	if !ok {
		t.Fatal("the handler is not a mux")
	}
	for _, path := range []string{"/metrics", "/healthz", "/readyz"} {
		if _, pattern := mux.Handler(httptest.NewRequest(http.MethodGet, path, nil)); pattern != "GET "+path {
			t.Errorf("GET %s leads to %q", path, pattern)
		}
	}
}

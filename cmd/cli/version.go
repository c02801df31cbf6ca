package cli

import (
	"cmp"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// The Dockerfile sets these with the linker's flag -X, because it builds without a repository.
var linkedVersion, linkedCommit string

// built is the version and commit of this program.
type built struct{ version, commit string }

func build() built {
	var found built
	if info, ok := debug.ReadBuildInfo(); ok {
		found = recorded(info)
	}
	return built{version: cmp.Or(linkedVersion, found.version, "unknown"), commit: cmp.Or(linkedCommit, found.commit, "unknown")}
}

// recorded returns what Go has recorded in the program.
func recorded(info *debug.BuildInfo) built {
	b := built{version: info.Main.Version}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			b.commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			b.commit += ", with local changes"
		}
	}
	return b
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version, commit and Go version", Example: "  seambus version", Args: usage(cobra.NoArgs),
		Run: func(c *cobra.Command, _ []string) {
			b := build()
			sayf(c.OutOrStdout(), "seambus %s\ncommit  %s\ngo      %s %s/%s\n", b.version, b.commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
		},
	}
}

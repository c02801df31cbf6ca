package cli

import (
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// built is the version and commit of this program.
type built struct{ version, commit string }

func build() built {
	b := built{version: "unknown", commit: "unknown"}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	if info.Main.Version != "" {
		b.version = info.Main.Version
	}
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
		Use: "version", Short: "Print module version, commit and Go version", Example: "  seambus version", Args: usage(cobra.NoArgs),
		Run: func(c *cobra.Command, _ []string) {
			b := build()
			sayf(c.OutOrStdout(), "seambus %s\ncommit  %s\ngo      %s %s/%s\n", b.version, b.commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
		},
	}
}

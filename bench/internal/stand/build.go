package stand

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// BuildWith builds this program with Seambus of an earlier commit, and writes it to file. The working
// directory must be bench, in a clone that has the commit.
func BuildWith(ctx context.Context, commit, file string) error {
	dir, err := os.MkdirTemp("", "seambus-"+commit)
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	archive, modules := filepath.Join(dir, "source.tar"), filepath.Join(dir, "bench.mod")
	for _, args := range [][]string{
		{"git", "-C", "..", "archive", "-o", archive, commit},
		{"tar", "-xf", archive, "-C", dir},
		{"cp", "-r", "../internal/testkit/fakeaws", filepath.Join(dir, "internal/testkit")}, // releases up to v0.8.0 lack it
		{"cp", "go.mod", modules},
		{"cp", "go.sum", filepath.Join(dir, "bench.sum")},
		{"go", "mod", "edit", "-replace", "github.com/seambus/seambus=" + dir, modules},
		{"go", "build", "-tags", "earlier", "-mod=mod", "-modfile", modules, "-o", file, "."},
	} {
		if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil { //nolint:gosec // the commands above
			return fmt.Errorf("%s: %s: %w", strings.Join(args, " "), strings.TrimSpace(string(out)), err)
		}
	}
	return nil
}

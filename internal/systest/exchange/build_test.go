package exchange_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

const (
	root = "../../.."
	// release is the commit of the last release.
	release = "9915877f"
)

// buildRelease builds the program in a directory of testdata with the release's source.
func buildRelease(t *testing.T, directory string) string {
	t.Helper()
	return build(t, checkOut(t, release), directory)
}

// build builds the program in a directory of testdata with the module that contains dir.
func build(t *testing.T, dir, directory string) string {
	t.Helper()
	source, err := filepath.Abs(filepath.Join("testdata", directory, "main.go"))
	check(t, err)
	program := filepath.Join(t.TempDir(), directory)
	cmd := exec.CommandContext(t.Context(), "go", "-C", dir, "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, source)
	if dir != "." {
		cmd.Env = append(os.Environ(), "GOWORK=off") // a workspace would replace the release with this version
	}
	if text, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, text)
	}
	return program
}

func isFile(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// checkOut returns a directory with a commit from this repository's history. The directory stays
// in the user's cache, because Go reuses compiled packages only if their directory is the same.
func checkOut(t *testing.T, commit string) string {
	t.Helper()
	if err := exec.CommandContext(t.Context(), "git", "-C", root, "cat-file", "-e", commit).Run(); err != nil {
		t.Skipf("the history has no commit %s: run git fetch --unshallow to get it", commit)
	}
	cache, err := os.UserCacheDir()
	releases := filepath.Join(cache, "seambus-releases")
	if err != nil || os.MkdirAll(releases, 0o750) != nil {
		releases = t.TempDir()
	}
	dir := filepath.Join(releases, commit)
	exists := func() bool { return isFile(filepath.Join(dir, "go.mod")) }
	if exists() {
		return dir
	}
	// Other tests may need the same commit now, so the directory gets its name when it is complete.
	partial, err := os.MkdirTemp(releases, "partial-")
	check(t, err)
	defer os.RemoveAll(partial)
	archive := filepath.Join(t.TempDir(), "release.tar")
	run(t, "git", "-C", root, "archive", "--output="+archive, commit)
	run(t, "tar", "-xf", archive, "-C", partial)
	if err := os.Rename(partial, dir); !exists() {
		t.Fatalf("%s is incomplete, delete it: %v", dir, err)
	}
	return dir
}

func run(t *testing.T, name string, args ...string) {
	t.Helper()
	if text, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, text)
	}
}

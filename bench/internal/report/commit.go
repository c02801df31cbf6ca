package report

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

const unknownCommit = "unknown"

func git(ctx context.Context, dir string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", args...) //nolint:gosec // this package chooses the arguments
	cmd.Dir = dir
	out, err := cmd.Output()
	return strings.TrimSpace(string(out)), err
}

// commit names the code in dir.
func commit(ctx context.Context, dir string) string {
	id, err := git(ctx, dir, "rev-parse", "--short=12", "HEAD")
	switch {
	case err != nil:
		return unknownCommit
	case changed(ctx, dir):
		return id + ", with changes"
	default:
		return id
	}
}

// changed reports whether the code differs from its commit. It ignores the report and the pages, which
// an earlier run has changed.
func changed(ctx context.Context, dir string) bool {
	files, err := git(ctx, dir, "status", "--porcelain", "--untracked-files=no", "--", ":/", ":(top,exclude)*.md", ":(top,exclude)bench/results")
	return err != nil || files != ""
}

func inHistory(ctx context.Context, dir, id, of string) bool {
	_, err := git(ctx, dir, "merge-base", "--is-ancestor", id, of)
	return err == nil
}

// CheckCommit returns an error unless a reader of the report can check out the code in dir. A commit
// that is not pushed gets another id when it is rebased or squashed.
func CheckCommit(ctx context.Context, dir string) error {
	id := commit(ctx, dir)
	if id == unknownCommit {
		return errors.New("git cannot name the commit: use a clone")
	}
	if changed(ctx, dir) {
		return errors.New("the code has changes: commit and push them")
	}
	if upstream, err := git(ctx, dir, "rev-parse", "--abbrev-ref", "@{upstream}"); err == nil && !inHistory(ctx, dir, id, upstream) {
		return fmt.Errorf("commit %s is not in %s: push it", id, upstream)
	}
	return nil
}

// Command affected prints the directories of the packages whose tests a change can affect, for make
// check. It reads the names of the changed files, one on each line and relative to the repository's
// root, which must be its working directory.
//
//	git diff --name-only HEAD | go run ./internal/tools/affected
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// systest is the module of the tests across packages. Its workspace also has the product's module.
const systest = "internal/systest"

func main() {
	if err := run(context.Background(), os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "affected:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, in io.Reader, out io.Writer) error {
	names, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	packages, err := list(ctx)
	if err != nil {
		return err
	}
	changed := strings.FieldsFunc(string(names), func(r rune) bool { return r == '\n' })
	for _, dir := range affected(packages, changed) {
		if _, err := fmt.Fprintln(out, dir); err != nil {
			return err
		}
	}
	return nil
}

// list returns the packages of both modules, also those that do not compile.
func list(ctx context.Context) ([]pkg, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "go", "-C", systest, "list", "-e",
		"-json=ImportPath,Dir,Imports,TestImports,XTestImports,EmbedFiles,GoFiles,TestGoFiles,XTestGoFiles", "./...", "../../...")
	cmd.Env = append(os.Environ(), "GOWORK="+filepath.Join(root, systest, "go.work"))
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var packages []pkg
	for decoder := json.NewDecoder(bytes.NewReader(text)); decoder.More(); {
		var p pkg
		if err := decoder.Decode(&p); err != nil { //nolint:musttag // the fields have the names of go list
			return nil, fmt.Errorf("go list: %w", err)
		}
		for _, name := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
			source, err := os.ReadFile(filepath.Join(p.Dir, name)) //nolint:gosec // go list names the file
			if err != nil {
				return nil, err
			}
			p.paths = append(p.paths, pathsIn(source)...)
		}
		if p.Dir, err = filepath.Rel(root, p.Dir); err != nil {
			return nil, err
		}
		p.Dir = filepath.ToSlash(p.Dir)
		packages = append(packages, p)
	}
	return packages, nil
}

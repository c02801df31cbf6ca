package main

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// pkg has the fields of go list. Dir is relative to the repository's root.
type pkg struct {
	ImportPath, Dir                                string
	Imports, TestImports, XTestImports             []string
	EmbedFiles, GoFiles, TestGoFiles, XTestGoFiles []string

	paths []string // the paths outside its directory that its source names
}

const module = "github.com/seambus/seambus"

// readAllFiles are the packages whose tests read the whole repository.
var readAllFiles = []string{"internal/systest/checks", "internal/tools/breaks"}

// outsidePath matches a string that leaves the package's directory: "../../README.md" or root + "/docs".
var outsidePath = regexp.MustCompile(`(?:"(?:\.\./)+|root ?\+ ?"/?)(\w[^"]*)"`)

// pathsIn returns the paths that a Go file names outside its directory, without the leading "../".
func pathsIn(source []byte) (paths []string) {
	for _, match := range outsidePath.FindAllSubmatch(source, -1) {
		paths = append(paths, strings.TrimSuffix(string(match[1]), "/"))
	}
	return paths
}

// affected returns the sorted directories of the packages that have a changed file or name one, and of
// those that import a package with changed code, directly or through others.
func affected(packages []pkg, changed []string) (dirs []string) {
	if len(changed) == 0 {
		return nil
	}
	differs := withImporters(packages, changed)
	isDifferent := func(importPath string) bool { return differs[importPath] }
	for _, p := range packages {
		imports := differs[p.ImportPath] || slices.ContainsFunc(slices.Concat(p.TestImports, p.XTestImports), isDifferent)
		if imports || slices.ContainsFunc(changed, p.testsRead) {
			dirs = append(dirs, p.Dir)
		}
	}
	slices.Sort(dirs)
	return dirs
}

// withImporters returns the import paths of the packages that are built from a changed file.
func withImporters(packages []pkg, changed []string) map[string]bool {
	differs := make(map[string]bool)
	for _, file := range changed {
		if path.Ext(file) == ".go" && !strings.HasSuffix(file, "_test.go") {
			differs[path.Join(module, path.Dir(file))] = true // also if the whole package is deleted
		}
	}
	isDifferent := func(importPath string) bool { return differs[importPath] }
	for before := -1; before < len(differs); {
		before = len(differs)
		for _, p := range packages {
			if slices.ContainsFunc(changed, p.builtFrom) || slices.ContainsFunc(p.Imports, isDifferent) {
				differs[p.ImportPath] = true
			}
		}
	}
	return differs
}

// builtFrom reports whether the package's build reads file, apart from Go files. The file may be deleted.
func (p pkg) builtFrom(file string) bool {
	dir, name := path.Dir(file), path.Base(file)
	if name == "go.mod" || name == "go.sum" || name == "go.work" {
		return dir == "." || within(p.Dir, dir)
	}
	// A new or deleted file beside an embedded one is probably embedded too.
	return slices.ContainsFunc(p.EmbedFiles, func(embedded string) bool {
		return path.Dir(path.Join(p.Dir, embedded)) == dir && path.Ext(embedded) == path.Ext(name)
	})
}

// testsRead reports whether the package's tests may read file.
func (p pkg) testsRead(file string) bool {
	if slices.Contains(readAllFiles, p.Dir) || within(file, path.Join(p.Dir, "testdata")) {
		return true
	}
	// The root's directory also has files that belong to no package, such as the changelog.
	if own := p.Dir != "." && path.Ext(file) != ".go" && within(file, p.Dir); own || path.Dir(file) == p.Dir && path.Ext(file) == ".go" {
		return true
	}
	return slices.ContainsFunc(p.paths, func(named string) bool { return strings.Contains("/"+file+"/", "/"+named+"/") })
}

// within reports whether name is dir or lies below it.
func within(name, dir string) bool { return strings.HasPrefix(name+"/", dir+"/") }

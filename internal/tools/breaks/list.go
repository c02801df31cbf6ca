package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"go.yaml.in/yaml/v3"
)

// lists matches the files with entries, one for each area.
const lists = "internal/systest/breaks/*.yaml"

// The values of entry.Level and entry.Accept.
const (
	levelAll    = "all"
	acceptHang  = "hang"
	acceptPanic = "panic"
)

// entry is one break. Its paths begin at the root of the repository.
type entry struct {
	Promise string `yaml:"promise"` // one sentence
	File    string `yaml:"file"`
	Old     string `yaml:"old"`     // part of one line; it occurs once in File
	New     string `yaml:"new"`     // replaces Old
	Package string `yaml:"package"` // directory of the test, in any module of the repository
	Test    string `yaml:"test"`    // a test, or a subtest such as TestClaim/postgres
	Level   string `yaml:"level"`   // levelAll runs the test without -short. Default: with it.
	Accept  string `yaml:"accept"`  // acceptHang or acceptPanic counts as a failure too. Default: neither.

	list string // the file that has the entry
}

// suite identifies the tests that can run in one process.
type suite struct {
	dir   string
	short bool
}

func (e entry) suite() suite { return suite{dir: e.Package, short: e.Level != levelAll} }

// problem says to which entry err belongs.
func (e entry) problem(err error) error {
	return fmt.Errorf("%s: %q\n  %s", e.list, e.Promise, strings.ReplaceAll(err.Error(), "\n", "\n  "))
}

// readLists returns the entries that it can read, and the errors of all files.
func readLists(repo fs.FS) ([]entry, error) {
	names, err := fs.Glob(repo, lists)
	problems := []error{err}
	var all []entry
	for _, name := range names {
		entries, err := readList(repo, name)
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", name, err))
		}
		all = append(all, entries...)
	}
	return all, errors.Join(problems...)
}

// readList returns entries also with an error, because the decoder goes on after an unknown key.
func readList(repo fs.FS, name string) (entries []entry, _ error) {
	text, err := fs.ReadFile(repo, name)
	if err != nil {
		return nil, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	err = decoder.Decode(&entries)
	for i := range entries {
		entries[i].list = name
		entries[i].Test = strings.ReplaceAll(entries[i].Test, " ", "_") // as package testing does
	}
	return entries, err
}

// check returns all problems that it can find without a build.
func (e entry) check(repo fs.FS) error {
	var problems []error
	for _, field := range [][2]string{{"promise", e.Promise}, {"file", e.File}, {"old", e.Old}, {"package", e.Package}, {"test", e.Test}} {
		if field[1] == "" {
			problems = append(problems, fmt.Errorf("%s is missing", field[0]))
		}
	}
	if e.Level != "" && e.Level != levelAll {
		problems = append(problems, fmt.Errorf("level is %q: use %s, or leave it out", e.Level, levelAll))
	}
	if e.Accept != "" && e.Accept != acceptHang && e.Accept != acceptPanic {
		problems = append(problems, fmt.Errorf("accept is %q: use %s or %s, or leave it out", e.Accept, acceptHang, acceptPanic))
	}
	if e.File != "" && e.Old != "" {
		_, err := e.apply(repo)
		problems = append(problems, err)
	}
	if e.Package != "" && e.Test != "" {
		problems = append(problems, e.findTest(repo))
	}
	return errors.Join(problems...)
}

// apply returns the content of the entry's file with the break.
func (e entry) apply(repo fs.FS) ([]byte, error) {
	text, err := fs.ReadFile(repo, e.File)
	switch n := bytes.Count(text, []byte(e.Old)); {
	case err != nil:
		return nil, err
	case strings.HasSuffix(e.File, "_test.go"):
		return nil, fmt.Errorf("file %s is a test: break the code that keeps the promise", e.File)
	case strings.Contains(e.Old+e.New, "\n"):
		return nil, errors.New("old or new has a line break: change one line")
	case e.Old == e.New:
		return nil, fmt.Errorf("old and new are both %q: change something", e.Old)
	case n == 0:
		return nil, fmt.Errorf("%s does not have %q: break the line that keeps the promise now", e.File, e.Old)
	case n > 1:
		return nil, fmt.Errorf("%s has %q %d times: quote more of the line", e.File, e.Old, n)
	}
	return bytes.Replace(text, []byte(e.Old), []byte(e.New), 1), nil
}

// findTest looks for the test's function. Only a run can show whether a subtest exists.
func (e entry) findTest(repo fs.FS) error {
	function, _, _ := strings.Cut(e.Test, "/")
	files, err := fs.Glob(repo, path.Join(e.Package, "*_test.go"))
	if err != nil {
		return err
	}
	for _, file := range files {
		text, err := fs.ReadFile(repo, file)
		if err != nil || bytes.Contains(text, []byte("\nfunc "+function+"(")) {
			return err
		}
	}
	return fmt.Errorf("package %s does not have %s: name the test that proves the promise now", e.Package, function)
}

// Package doctest checks that the Go snippets of a documentation page are also compiled and tested.
package doctest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"strings"
	"testing"
)

// Same compares the Go snippets of page with the files. It fails the test if a snippet has a
// declaration that the files lack, or if its text differs. The files may have more than the page
// shows. Paths are relative to the test's directory. Same also fails if the number of snippets is
// below least. Otherwise a page without readable snippets would pass.
func Same(t *testing.T, least int, page string, files ...string) {
	t.Helper()
	run := make(map[string]string)
	for _, f := range files {
		maps.Copy(run, declarations(t, f, read(t, f)))
	}
	snippets := strings.Split(read(t, page), "```go\n")[1:]
	for i, s := range snippets {
		text, _, closed := strings.Cut(s, "\n```\n")
		if !closed {
			t.Fatalf("snippet %d has no end", i+1)
		}
		for name, shown := range declarations(t, fmt.Sprintf("snippet %d", i+1), "package p\n"+text) {
			switch is, ok := run[name]; {
			case !ok:
				t.Errorf("snippet %d has %s, but %v does not", i+1, name, files)
			case is != shown:
				t.Errorf("snippet %d shows %s as\n%s\nbut the tested code is\n%s", i+1, name, shown, is)
			}
		}
	}
	if len(snippets) < least {
		t.Errorf("found %d snippets, want at least %d", len(snippets), least)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path) //nolint:gosec // the test chooses the path
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// declarations returns the text of each top-level declaration by its name, including its comment.
// It omits imports.
func declarations(t *testing.T, name, text string) map[string]string {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatalf("%s is not Go: %v", name, err)
	}
	all := make(map[string]string)
	for _, d := range file.Decls {
		from, label, doc := d.Pos(), "", (*ast.CommentGroup)(nil)
		switch d := d.(type) {
		case *ast.FuncDecl:
			label, doc = d.Name.Name, d.Doc
			if d.Recv != nil {
				at := d.Recv.List[0].Type
				label = text[fset.Position(at.Pos()).Offset:fset.Position(at.End()).Offset] + "." + label
			}
		case *ast.GenDecl:
			if d.Tok == token.IMPORT {
				continue
			}
			label, doc = fmt.Sprint(d.Tok, " ", firstName(d)), d.Doc
		}
		if doc != nil {
			from = doc.Pos()
		}
		all[label] = text[fset.Position(from).Offset:fset.Position(d.End()).Offset]
	}
	return all
}

func firstName(d *ast.GenDecl) string {
	switch s := d.Specs[0].(type) {
	case *ast.TypeSpec:
		return s.Name.Name
	case *ast.ValueSpec:
		return s.Names[0].Name
	}
	return ""
}

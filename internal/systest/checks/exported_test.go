package checks_test

import (
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestEachExportedNameIsShownToUsers(t *testing.T) {
	t.Parallel()
	public := publicPackages(t)
	shown := reachable(public, qualifiedNames(t, os.DirFS(root)))
	var count int
	for _, o := range exportedObjects(public) {
		if count++; !shown[o] {
			t.Errorf("no page or example shows %s: move it to an internal package, or show it in the manual as %s.%s", short(o), o.Pkg().Name(), o.Name())
		}
	}
	t.Logf("%d exported names", count)
}

func TestOnlyPagesAndExamplesForUsersShowAName(t *testing.T) {
	t.Parallel()
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"README.md":                      "`bus.New` and `Bare`",
		"docs/guide/events.md":           "event.NewTopic(name)",
		"docs/contributing/extending.md": "`transport.Driver`",
		"examples/shop/main.go":          "outbox.New()",
		"bus/example_test.go":            "bus.On()",
		"CHANGELOG.md":                   "`bus.Removed`",
		"docs/contributing/testing.md":   "`bus.ForContributors`",
		"examples/shop/main_test.go":     "bus.ForTests()",
		"bus/bus.go":                     "// See [bus.Comment].",
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	want := []string{"bus.New", "bus.On", "event.NewTopic", "outbox.New", "transport.Driver"}
	if got := qualifiedNames(t, files); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

var qualifiedName = regexp.MustCompile(`\b[a-z]+\.[A-Z]\w*`)

// qualifiedNames returns the sorted names, such as bus.New, that the pages and examples for users have.
func qualifiedNames(t *testing.T, files fs.FS) (names []string) {
	t.Helper()
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (name == "bench" || name == "internal" || isOutsideTheSource(name)) {
			return fs.SkipDir
		}
		if !entry.Type().IsRegular() || !isForUsers(name) {
			return nil
		}
		text, err := fs.ReadFile(files, name)
		names = append(names, qualifiedName.FindAllString(string(text), -1)...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func isForUsers(name string) bool {
	switch {
	case strings.HasSuffix(name, "example_test.go"), name == "docs/contributing/extending.md":
		return true
	case strings.HasPrefix(name, "docs/contributing/"), name == "CHANGELOG.md", name == "CONTRIBUTING.md":
		return false
	case path.Ext(name) == ".go":
		return strings.HasPrefix(name, "examples/") && !strings.HasSuffix(name, "_test.go")
	}
	return path.Ext(name) == ".md"
}

func exportedObjects(pkgs []*types.Package) (all []types.Object) {
	for _, p := range pkgs {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				all = append(all, o)
			}
		}
	}
	return all
}

// reachable returns the declarations with one of the sorted names, and all that a caller needs for
// them: the types in their signatures, fields and methods, and the constants of these types.
func reachable(pkgs []*types.Package, names []string) map[types.Object]bool {
	r := reach{found: make(map[types.Object]bool)}
	exported := exportedObjects(pkgs)
	for _, o := range exported {
		if _, ok := slices.BinarySearch(names, o.Pkg().Name()+"."+o.Name()); ok {
			r.object(o)
		}
	}
	for _, o := range exported {
		named, ok := types.Unalias(o.Type()).(*types.Named)
		if !ok || !r.found[named.Obj()] {
			continue
		}
		_, isConstant := o.(*types.Const)
		_, isAlias := o.(*types.TypeName)
		// An alias is the only public name of an internal type.
		if isConstant || isAlias && strings.Contains(named.Obj().Pkg().Path(), "/internal/") {
			r.found[o] = true
		}
	}
	return r.found
}

type reach struct{ found map[types.Object]bool }

func (r reach) object(o types.Object) {
	if r.found[o] || o.Pkg() == nil || !strings.HasPrefix(o.Pkg().Path(), module) {
		return
	}
	r.found[o] = true
	r.visit(o.Type())
	named, ok := o.Type().(*types.Named)
	if _, isType := o.(*types.TypeName); !ok || !isType {
		return
	}
	r.visit(named.Underlying())
	for m := range types.NewMethodSet(types.NewPointer(named)).Methods() {
		if m.Obj().Exported() {
			r.visit(m.Obj().Type())
		}
	}
}

func (r reach) visit(t types.Type) {
	switch t := t.(type) {
	case *types.Alias:
		r.object(t.Obj())
		r.visit(t.Rhs())
	case *types.Named:
		r.object(t.Origin().Obj())
		for arg := range t.TypeArgs().Types() {
			r.visit(arg)
		}
	case *types.Map:
		r.visit(t.Key())
		r.visit(t.Elem())
	case interface{ Elem() types.Type }: // pointers, slices, arrays and channels
		r.visit(t.Elem())
	case *types.Signature:
		for p := range t.TypeParams().TypeParams() {
			r.visit(p.Constraint())
		}
		for _, v := range slices.AppendSeq(slices.Collect(t.Params().Variables()), t.Results().Variables()) {
			r.visit(v.Type())
		}
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() {
				r.visit(f.Type())
			}
		}
	case *types.Interface:
		for m := range t.Methods() {
			if m.Exported() {
				r.visit(m.Type())
			}
		}
	}
}

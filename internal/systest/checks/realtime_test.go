package checks_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// mayUseRealTime lists the packages whose tests may have limits in real time.
var mayUseRealTime = []string{
	"internal/testkit/await",                     // it has the one limit that guards against a hang
	"internal/systest/clusters",                  // make test-clusters runs on an idle machine
	"internal/systest/scenarios/figures_test.go", // it measures for the table, and fails no test
}

// testKits are the packages whose ordinary files are tests.
var testKits = []string{
	"internal/testkit/dialecttest", "internal/testkit/consoletest", "internal/testkit/outagetest", "internal/testkit/tracetest",
	"internal/testkit/configtest", "internal/testkit/verifytest", "internal/testkit/movetest", "internal/testkit/backlogtest",
	"transport/internal/kafkatest", "transport/internal/wmtest", "transport/transporttest",
}

// A test that compares elapsed time with a limit fails on a slow or busy machine.
func TestNoResultDependsOnTheSpeedOfTheMachine(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		name := strings.TrimPrefix(p.ImportPath, module+"/")
		if slices.Contains(mayUseRealTime, name) {
			continue
		}
		names := slices.Concat(p.TestGoFiles, p.XTestGoFiles)
		if slices.Contains(testKits, name) {
			names = append(names, p.GoFiles...)
		}
		names = slices.DeleteFunc(names, func(file string) bool { return slices.Contains(mayUseRealTime, name+"/"+file) })
		positions := token.NewFileSet()
		var files []*ast.File
		for _, file := range names {
			f, err := parser.ParseFile(positions, filepath.Join(p.Dir, file), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, f)
		}
		for _, at := range realTimeLimits(files) {
			where := positions.Position(at)
			t.Errorf("%s/%s:%d depends on real time: count work, use testing/synctest, or use internal/testkit/await",
				name, filepath.Base(where.Filename), where.Line)
		}
	}
}

func TestLimitsInRealTimeAreFound(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		code string
		want int
	}{
		{`func TestA() { if time.Since(start) > limit { t.Fail() } }`, 1},
		{`func TestA() { took := end.Sub(start) }`, 1},
		{`func TestA() { select { case <-done: case <-time.After(limit): t.Fatal("late") } }`, 1},
		{`func TestA() { select { case <-done: t.Fatal("early"); case <-time.After(limit): } }`, 0},
		{`func TestA() { t.Logf("%v", time.Since(start).Round(time.Second)) }`, 0},
		{`func BenchmarkA() { took := time.Since(start) }`, 0},
		{`func TestA() { synctest.Test(t, func() { took := time.Since(start) }) }`, 0},
		{`func TestA() { bubble(func() { took() }) }; func bubble() { synctest.Test() }; func took() { time.Since(start) }`, 0},
		{`func TestA() { synctest.Test(t, took) }; func TestB() { took() }; func took() { time.Since(start) }`, 1},
	} {
		f, err := parser.ParseFile(token.NewFileSet(), "", "package p; "+c.code, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(realTimeLimits([]*ast.File{f})); got != c.want {
			t.Errorf("found %d limits in %s, want %d", got, c.code, c.want)
		}
	}
}

// realTimeLimits returns where the tests of one package measure time or fail after a timer, outside
// a synctest bubble. It follows calls by name.
func realTimeLimits(files []*ast.File) []token.Pos {
	functions := make(map[string][]*ast.FuncDecl)
	for _, f := range files {
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Body != nil {
				functions[fn.Name.Name] = append(functions[fn.Name.Name], fn)
			}
		}
	}
	var found []token.Pos
	seen := make(map[*ast.FuncDecl]bool)
	var follow func(fn *ast.FuncDecl)
	follow = func(fn *ast.FuncDecl) {
		if seen[fn] {
			return
		}
		seen[fn] = true
		ast.Inspect(fn.Body, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.Ident:
				for _, called := range functions[n.Name] {
					follow(called)
				}
			case *ast.CommClause:
				if n.Comm != nil && mentions(n.Comm, "time.After") && mentions(n, ".Fatal", ".Fatalf", ".Error", ".Errorf") {
					found = append(found, n.Pos())
				}
			case *ast.CallExpr:
				if startsBubble(n, functions, 2) || isOneOf(n.Fun, ".Log", ".Logf") {
					return false
				}
				if isOneOf(n.Fun, "time.Since", "time.Until") || isOneOf(n.Fun, ".Sub") && len(n.Args) == 1 {
					found = append(found, n.Pos())
				}
			}
			return true
		})
	}
	for name, all := range functions {
		for _, fn := range all {
			if fn.Recv == nil && ast.IsExported(name) && !strings.HasPrefix(name, "Benchmark") {
				follow(fn)
			}
		}
	}
	slices.Sort(found)
	return found
}

// startsBubble reports whether call is one of synctest.Test, directly or through depth functions
// of the package.
func startsBubble(call *ast.CallExpr, functions map[string][]*ast.FuncDecl, depth int) (starts bool) {
	if isOneOf(call.Fun, "synctest.Test", "rapid.SyncTest") {
		return true
	}
	name, ok := call.Fun.(*ast.Ident)
	if !ok || depth == 0 {
		return false
	}
	for _, fn := range functions[name.Name] {
		ast.Inspect(fn.Body, func(n ast.Node) bool {
			inner, ok := n.(*ast.CallExpr)
			starts = starts || ok && startsBubble(inner, functions, depth-1)
			return !starts
		})
	}
	return starts
}

// mentions reports whether n contains one of the selectors.
func mentions(n ast.Node, selectors ...string) (found bool) {
	ast.Inspect(n, func(n ast.Node) bool {
		found = found || isOneOf(n, selectors...)
		return !found
	})
	return found
}

// isOneOf reports whether n is one of the selectors. ".Name" matches with any receiver.
func isOneOf(n ast.Node, selectors ...string) bool {
	s, ok := n.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	of, named := s.X.(*ast.Ident)
	return slices.Contains(selectors, "."+s.Sel.Name) || named && slices.Contains(selectors, of.Name+"."+s.Sel.Name)
}

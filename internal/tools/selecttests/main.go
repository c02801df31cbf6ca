// Command selecttests prints the tests that depend on an environment variable, such as the address
// of a server. Its argument is a regular expression for the variable's name in quotes. Each line has
// a directory and a test. scripts/test runs it in the root of the repository.
//
// A declaration depends on the variable if it names the variable, or another declaration that does.
// If the receiver of a call has no known type, all methods with that name count, so the command may
// print too many tests. It does not follow calls of another package's methods.
package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/seambus/seambus/"

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: selecttests regexp")
	}
	tests, err := find(os.DirFS("."), regexp.MustCompile(os.Args[1]))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(tests, "\n"))
}

// symbol is a name in a package. ".run" stands for all methods with that name, and the zero value for
// the variable.
type symbol struct{ dir, name string }

// users has the declarations that name each symbol.
type users map[symbol][]symbol

// parse returns the files of each package, whose symbol has the name in the package clause.
func parse(root fs.FS, positions *token.FileSet) (map[symbol][]*ast.File, error) {
	packages := map[symbol][]*ast.File{}
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (entry.Name() == "testdata" || entry.Name()[0] == '.'):
			return fs.SkipDir
		case entry.IsDir() || path.Ext(name) != ".go":
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
		if err == nil {
			pkg := symbol{path.Dir(name), file.Name.Name}
			packages[pkg] = append(packages[pkg], file)
		}
		return err
	})
	return packages, err
}

// resolve returns the name of each identifier whose declaration is in the files. That of a method
// includes its type, and that of a field, parameter or local variable is "_".
func resolve(positions *token.FileSet, files []*ast.File) map[*ast.Ident]string {
	info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	// Loading the imports would need a build, so the errors about them are ignored.
	config := types.Config{Error: func(error) {}}
	pkg, _ := config.Check("", positions, files, info)
	maps.Copy(info.Uses, info.Defs)
	names := map[*ast.Ident]string{}
	for id, object := range info.Uses {
		switch o := object.(type) {
		case *types.Var:
			if o.Parent() != pkg.Scope() {
				names[id] = "_"
			}
		case *types.Func:
			if receiver := o.Signature().Recv(); receiver != nil && !types.IsInterface(receiver.Type()) {
				names[id] = o.Origin().FullName()
			}
		}
	}
	return names
}

func find(root fs.FS, variables *regexp.Regexp) ([]string, error) {
	positions := token.NewFileSet()
	packages, err := parse(root, positions)
	all := users{}
	for pkg, files := range packages {
		names := resolve(positions, files)
		for _, file := range files {
			all.read(pkg.dir, file, names, variables)
		}
	}

	// Server names the variable of PostgreSQL, whichever server its caller asks for.
	delete(all, symbol{"internal/testkit/testlevel", "Server"})

	var tests []string
	for queue := []symbol{{}}; len(queue) > 0; queue = queue[1:] {
		s := queue[0]
		queue = append(queue, all[s]...)
		delete(all, s)
		if strings.HasPrefix(s.name, "Test") {
			tests = append(tests, s.dir+" "+s.name)
		}
	}
	slices.Sort(tests)
	return slices.Compact(tests), err
}

// imports returns the directory of each package that a file imports, by its name in the file.
func imports(file *ast.File) map[string]string {
	imported := map[string]string{}
	for _, spec := range file.Imports {
		target := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module)
		name := path.Base(target)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imported[name] = target
	}
	return imported
}

func (u users) read(dir string, file *ast.File, names map[*ast.Ident]string, variables *regexp.Regexp) {
	imported := imports(file)
	var user symbol
	add := func(used symbol) { u[used] = append(u[used], user) }
	var visit func(node ast.Node) bool
	visit = func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.BasicLit:
			if variables.MatchString(n.Value) {
				add(symbol{})
			}
		case *ast.Ident:
			add(symbol{dir, cmp.Or(names[n], n.Name)})
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && names[x] == "" && imported[x.Name] != "" {
				add(symbol{imported[x.Name], n.Sel.Name})
				return false
			}
			add(symbol{dir, cmp.Or(names[n.Sel], "."+n.Sel.Name)})
			ast.Inspect(n.X, visit)
			return false
		}
		return true
	}
	for id, node := range declarations(file) {
		user = symbol{dir, cmp.Or(names[id], id.Name)}
		ast.Inspect(node, visit)
		if f, ok := node.(*ast.FuncDecl); ok && f.Recv != nil {
			u[user] = append(u[user], symbol{dir, "." + id.Name})
		}
	}
}

// declarations returns the functions, methods, variables and constants of a file by their names.
func declarations(file *ast.File) map[*ast.Ident]ast.Node {
	all := map[*ast.Ident]ast.Node{}
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			all[n.Name] = n
		case *ast.ValueSpec:
			for _, name := range n.Names {
				if name.Name != "_" {
					all[name] = n
				}
			}
		default:
			return true
		}
		return false
	})
	return all
}

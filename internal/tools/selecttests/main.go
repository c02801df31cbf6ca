// Command selecttests prints the tests that depend on an environment variable, such as the address
// of a server. Its argument is a regular expression for the variable's name in quotes. Each line has
// a directory and a test. scripts/test runs it in the root of the repository.
//
// A declaration depends on the variable if it names the variable, or another declaration that does.
// The command compares names and not types, so it may print too many tests. It does not follow calls
// of another package's methods.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log"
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

// symbol is a name in a package. The zero value stands for the variable.
type symbol struct{ dir, name string }

// users has the declarations that name each symbol.
type users map[symbol][]symbol

func find(root fs.FS, variables *regexp.Regexp) ([]string, error) {
	all := users{}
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
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err == nil {
			all.read(path.Dir(name), file, variables)
		}
		return err
	})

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

func (u users) read(dir string, file *ast.File, variables *regexp.Regexp) {
	imported := map[string]string{}
	for _, spec := range file.Imports {
		target := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module)
		name := path.Base(target)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imported[name] = target
	}
	for name, nodes := range declarations(file) {
		add := func(used symbol) { u[used] = append(u[used], symbol{dir, name}) }
		for _, node := range nodes {
			ast.Inspect(node, func(node ast.Node) bool {
				switch n := node.(type) {
				case *ast.BasicLit:
					if variables.MatchString(n.Value) {
						add(symbol{})
					}
				case *ast.Ident:
					add(symbol{dir, n.Name})
				case *ast.SelectorExpr:
					if x, ok := n.X.(*ast.Ident); ok && imported[x.Name] != "" {
						add(symbol{imported[x.Name], n.Sel.Name})
						return false
					}
				}
				return true
			})
		}
	}
}

// declarations returns the functions, methods, variables and constants of a file by their names.
func declarations(file *ast.File) map[string][]ast.Node {
	all := map[string][]ast.Node{}
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			all[n.Name.Name] = append(all[n.Name.Name], n)
		case *ast.ValueSpec:
			for _, name := range n.Names {
				all[name.Name] = append(all[name.Name], n)
			}
		default:
			return true
		}
		return false
	})
	return all
}

package doctest_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// The tests of single pages compare each page with a program of its own. This one has only the
// pages: it copies their blocks into one directory, and runs what a reader has after each page.
func TestOneReaderFollowsPagesOneToSeven(t *testing.T) {
	testlevel.Long(t)
	r := newReader(t)
	var passed []string
	for i, page := range []struct {
		name, module string
		steps, tests int
		// The services that run after the page, without a server.
		services []string
	}{
		{"first-service", "shop", 6, 1, []string{"shop"}},
		{"second-service", "shipping", 2, 1, []string{"shop", "shipping"}},
		{"events", "shop", 6, 2, []string{"shop", "shipping"}},
		{"failures", "shop", 1, 2, []string{"shop", "shipping"}},
		{"handlers", "shop", 0, 2, nil},
		{"testing", "shop", 3, 4, nil},
		{"production", "shop", 1, 4, nil}, // package adopting runs the shop with this file on PostgreSQL
	} {
		t.Log("page ", page.name)
		if steps := r.follow(page.name, page.module); steps != page.steps {
			t.Fatalf("the page has %d steps, want %d", steps, page.steps)
		}
		if strings.Contains(r.page, "Run it once with `SEAMBUS_UPDATE_CONTRACTS=1`") {
			r.goCommand("shop", []string{"SEAMBUS_UPDATE_CONTRACTS=1"}, "test", "-vet=off", stripped, "-run=Contract")
		}
		earlier := passed
		passed = regexp.MustCompile(`(?m)^--- PASS: \w+`).FindAllString(r.goCommand("shop", nil, "test", "-vet=off", stripped, "-v"), -1)
		if len(passed) != page.tests || !slices.Equal(passed[:len(earlier)], earlier) {
			t.Fatalf("got %q, want %d tests, with %q among them", passed, page.tests, earlier)
		}
		if page.services != nil {
			r.placeOrder(strconv.Itoa(7+i), page.services)
		}
	}
}

// stripped makes the linker faster.
const stripped = "-ldflags=-s -w"

// reader has the files of a person who follows the guide.
type reader struct {
	*testing.T

	dir  string
	page string // the text of the current page
}

// newReader returns a reader whose modules take Seambus from this clone. A workspace replaces `go
// get` and `go mod tidy`, which need a network.
func newReader(t *testing.T) *reader {
	root, err := filepath.Abs("../../..")
	check(t, err)
	r := &reader{T: t, dir: t.TempDir()}
	version := doctest.Lines(doctest.Read(t, root+"/go.mod"), "^go ")
	r.write("go.work", fmt.Sprintf("%s\nuse %q\nuse ./shop\nuse ./shipping\n", version, root))
	for _, module := range []string{"shop", "shipping"} {
		check(t, os.Mkdir(filepath.Join(r.dir, module), 0o700))
		r.write(module+"/go.mod", "module example.com/"+module+"\n"+version+"\n")
	}
	return r
}

func (r *reader) read(name string) string { return doctest.Read(r.T, filepath.Join(r.dir, name)) }

func (r *reader) write(name, text string) {
	check(r.T, os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600))
}

var (
	// A block is a step if the sentence before it names a file, and ends with a colon.
	step       = regexp.MustCompile("`(\\w+\\.(?:go|yaml))`((?:[^.\n]|\\.\\w)*):\n\n```(?:go|yaml)\n((?s).*?\n)```\n")
	callInMain = regexp.MustCompile("call `(.+)` after `(\\w+)` in `run`")
)

// follow takes the steps of a page, and returns their number.
func (r *reader) follow(page, module string) (steps int) {
	r.page = doctest.Read(r.T, "../../../docs/guide/"+page+".md")
	for _, found := range step.FindAllStringSubmatch(r.page, -1) {
		file, restOfSentence, block := module+"/"+found[1], found[2], found[3]
		switch {
		case strings.HasPrefix(block, "package "), strings.HasPrefix(block, "version: "):
			r.write(file, strings.ReplaceAll(block, "127.0.0.1:8080", "127.0.0.1:0"))
		case strings.HasSuffix(file, ".yaml"):
			r.write(file, r.read(file)+block)
		default:
			r.write(file, r.withoutDeclarations(r.read(file), block)+"\n"+block)
		}
		steps++
		if call := callInMain.FindStringSubmatch(restOfSentence); call != nil {
			main := module + "/main.go"
			r.write(main, regexp.MustCompile(`(?m)^\t`+call[2]+`.*\n`).ReplaceAllString(r.read(main), "${0}\t"+call[1]+"\n"))
			steps++
		}
	}
	return steps
}

// withoutDeclarations returns a Go file without the names that block declares again.
func (r *reader) withoutDeclarations(file, block string) string {
	again := r.declarations("package main\n" + block)
	for name, text := range r.declarations(file) {
		if again[name] != "" {
			file = strings.Replace(file, text, "", 1)
		}
	}
	return file
}

// declarations returns the text of each function, method, type and variable by its name.
func (r *reader) declarations(text string) map[string]string {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
	check(r.T, err)
	all := make(map[string]string)
	for _, decl := range file.Decls {
		var name string
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			name = decl.Name.Name
			if decl.Recv != nil {
				name = types.ExprString(decl.Recv.List[0].Type) + "." + name
			}
		case *ast.GenDecl:
			switch spec := decl.Specs[0].(type) {
			case *ast.TypeSpec:
				name = spec.Name.Name
			case *ast.ValueSpec:
				name = spec.Names[0].Name
			}
		}
		all[name] = text[decl.Pos()-file.FileStart : decl.End()-file.FileStart]
	}
	return all
}

func (r *reader) goCommand(module string, env []string, args ...string) string {
	r.Helper()
	cmd := exec.CommandContext(r.Context(), "go", args...)
	cmd.Dir = filepath.Join(r.dir, module)
	cmd.Env = append(append(cmd.Environ(), "GOWORK="+filepath.Join(r.dir, "go.work")), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// placeOrder runs the services until each has handled a new order. Their databases stay.
func (r *reader) placeOrder(id string, services []string) {
	var log await.Buffer
	ended := make(chan error, len(services))
	awaitLog := func(pattern string) []string {
		wanted := regexp.MustCompile(pattern)
		await.That(r, "the log has "+pattern, func() bool { return wanted.MatchString(log.String()) || len(ended) > 0 })
		if len(ended) > 0 {
			r.Fatalf("a service has ended (%v):\n%s", <-ended, log.String())
		}
		return wanted.FindStringSubmatch(log.String())
	}
	var running []*os.Process
	for _, module := range services {
		r.goCommand(module, nil, "build", "-buildvcs=false", stripped)
		cmd := exec.CommandContext(r.Context(), "./"+module)
		cmd.Dir, cmd.Stderr = filepath.Join(r.dir, module), &log
		check(r.T, cmd.Start())
		go func() { ended <- cmd.Wait() }()
		running = append(running, cmd.Process)
	}

	answer, err := http.Post("http://"+awaitLog(`address=(\S+)\n`)[1]+"/orders/"+id, "", nil)
	check(r.T, err)
	check(r.T, answer.Body.Close())
	for _, module := range services {
		awaitLog(map[string]string{"shop": "invoice", "shipping": "parcel"}[module] + " of order " + id)
	}
	if strings.Contains(r.read("shop/main.go"), "registerKitchen") {
		awaitLog("order " + id + ": cook")
	}

	for _, process := range running {
		check(r.T, process.Signal(os.Interrupt))
		if err := await.Receive(r, "the service ends", ended); err != nil {
			r.Fatalf("%v:\n%s", err, log.String())
		}
	}
}

// Command breaks shows that tests notice broken promises. It applies each one-line change of
// internal/systest/breaks/*.yaml with go test -overlay, and fails unless the entry's test fails. It
// changes no file of the repository. It works on several packages at once.
//
//	go run ./internal/tools/breaks              all entries
//	go run ./internal/tools/breaks -run healthz those whose list, promise, file or test matches
//	go run ./internal/tools/breaks -n           only check that each entry's line and test exist
//
// list.go reads the entries, gotest.go runs tests, and main.go judges their results.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

func main() {
	pattern := flag.String("run", "", "regular expression for the list, promise, file or test of the entries to apply")
	// A build with a break is mostly one chain of steps, and many tests wait. So one more package than
	// processors fills the machine. The servers have connections for only a few.
	parallel := flag.Int("p", min(runtime.GOMAXPROCS(0)+1, 6), "number of packages whose breaks are applied at once")
	dryRun := flag.Bool("n", false, "only check that the line and the test of each entry still exist")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := checker{root: ".", parallel: max(*parallel, 1), grace: 30 * time.Second, dryRun: *dryRun, out: log.New(os.Stdout, "", 0)}.run(ctx, *pattern)
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "\n%v\n", err)
		os.Exit(1)
	}
}

// checker applies the breaks of one repository.
type checker struct {
	root     string
	parallel int  // packages at once
	dryRun   bool // validate the entries without applying them
	// A broken test hangs if it needs grace longer than three times its time without the break.
	grace time.Duration
	out   *log.Logger // gets the verdict about each entry
}

// run applies the entries that match pattern, and returns the problems of all.
func (c checker) run(ctx context.Context, pattern string) error {
	selects, err := regexp.Compile(pattern)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	repo := os.DirFS(c.root)
	entries, err := readLists(repo)
	problems := []error{err}
	entries = slices.DeleteFunc(entries, func(e entry) bool {
		return !slices.ContainsFunc([]string{e.list, e.Promise, e.File, e.Test}, selects.MatchString)
	})
	if len(entries) == 0 {
		return errors.Join(err, fmt.Errorf("no entry of %s matches %q", lists, pattern))
	}
	byPackage := make(map[string][]entry)
	for _, e := range entries {
		if err := e.check(repo); err != nil {
			problems = append(problems, e.problem(err))
			continue
		}
		byPackage[e.Package] = append(byPackage[e.Package], e)
	}
	if c.dryRun {
		return errors.Join(problems...)
	}
	if err := errors.Join(append(problems, c.runPackages(ctx, byPackage), ctx.Err())...); err != nil {
		return err
	}
	c.out.Printf("Each break was noticed: %d in all.", len(entries))
	return nil
}

// runPackages works on several packages at once, as go test does. The breaks of one package take
// turns: two copies of a test might disturb each other, and that failure would count as noticed.
func (c checker) runPackages(ctx context.Context, byPackage map[string][]entry) error {
	// The longest lists begin first, so that none of them runs alone at the end.
	dirs := slices.SortedFunc(maps.Keys(byPackage), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(byPackage[b]), len(byPackage[a])), cmp.Compare(a, b))
	})
	problems := make([]error, len(dirs))
	var workers errgroup.Group
	workers.SetLimit(c.parallel)
	for i, dir := range dirs {
		workers.Go(func() error {
			for _, s := range []suite{{dir: dir, short: true}, {dir: dir, short: false}} {
				own := slices.DeleteFunc(slices.Clone(byPackage[dir]), func(e entry) bool { return e.suite() != s })
				if len(own) > 0 {
					problems[i] = errors.Join(problems[i], c.runSuite(ctx, s, own))
				}
			}
			return nil
		})
	}
	_ = workers.Wait() // problems has the errors, in a fixed order
	return errors.Join(problems...)
}

// unbrokenTimeout limits the tests of one package without a break.
const unbrokenTimeout = 10 * time.Minute

// runSuite runs the tests of all entries together without a break, and then each with its break.
func (c checker) runSuite(ctx context.Context, s suite, entries []entry) error {
	var tests []string
	for _, e := range entries {
		tests = append(tests, e.Test)
	}
	unbroken, err := c.goTest(ctx, s, tests, unbrokenTimeout, nil)
	var problems []error
	for _, e := range entries {
		if ctx.Err() != nil {
			break
		}
		began := time.Now()
		evidence, problem := "", err
		if problem == nil {
			evidence, problem = c.try(ctx, e, unbroken)
		}
		verdict := "noticed"
		if problem != nil {
			verdict = "PROBLEM"
			problems = append(problems, e.problem(problem))
		}
		c.out.Printf("%s %4.0fs  %s\n%15s%.160s\n", verdict, time.Since(began).Seconds(), e.Promise, "", evidence)
	}
	return errors.Join(problems...)
}

// try returns nil if the entry's test has passed in unbroken, and fails with the break. evidence
// lets a reader see whether it fails for the right reason.
func (c checker) try(ctx context.Context, e entry, unbroken *report) (evidence string, _ error) {
	if got := unbroken.outcome(e.Test); got != passed {
		return "", fmt.Errorf("without the break, %s %s%s", e.Test, got, unbroken.excerpt(e.Test))
	}
	broken, err := c.goTest(ctx, e.suite(), []string{e.Test}, c.grace+3*unbroken.took(e.Test), &e)
	if err != nil {
		return "", err
	}
	return broken.firstMessage(), e.judge(broken)
}

// judge returns nil if the test has noticed the break. A panic fails every test that reaches the
// line, and a busy machine can look like a hang. So these count only if the entry accepts them.
func (e entry) judge(broken *report) error {
	got := broken.outcome(e.Test)
	remedy := "correct the entry"
	switch got {
	case failed:
		return nil
	case hung, panicked:
		accept := acceptHang
		if got == panicked {
			accept = acceptPanic
		}
		if e.Accept == accept {
			return nil
		}
		remedy = fmt.Sprintf("if that is how the promise breaks, add `accept: %s`", accept)
	case passed:
		return fmt.Errorf("with the break, %s %s: write a test that notices the break", e.Test, got)
	case notBuilt, notRun, skipped:
	}
	return fmt.Errorf("with the break, %s %s: %s%s", e.Test, got, remedy, broken.excerpt(e.Test))
}

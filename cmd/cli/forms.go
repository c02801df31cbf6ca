package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seambus/seambus/internal/safetext/password"
)

// readers are the commands that change nothing. They take several files, and an id as an argument.
var readers = []string{
	"status", "trace", "check", "describe", "migrate status", "log groups", "inbox pauses", "waiting list",
	"deadletter list", "deadletter export", "deadletter show", "deadletter audit", "outbox status", "outbox list", "outbox show", "outbox audit",
}

// changesNothing reports whether c only reads, with the flags that it has got.
func changesNothing(c *cobra.Command) bool {
	set := func(flag string) bool { return c.Flag(flag) != nil && c.Flag(flag).Value.String() == "true" }
	path := pathOf(c)
	return slices.Contains(readers, path) || slices.Contains([]string{"metrics", "swap status"}, path) || path == "verify" && !set("repair") || set("dry-run")
}

// pathOf returns the words of a command after "seambus".
func pathOf(c *cobra.Command) string { return strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ") }

// shareForms gives c and the commands below it what all commands do in the same way.
func shareForms(c *cobra.Command, own ownDrivers) {
	for _, sub := range c.Commands() {
		shareForms(sub, own)
	}
	if c.HasSubCommands() || c.RunE == nil {
		return
	}
	reads := slices.Contains(readers, pathOf(c))
	if reads && takesOneFile(c) {
		c.RunE = forEachFile(c.RunE)
	}
	for _, kind := range nameKinds {
		if c.Flag(kind) != nil {
			_ = c.RegisterFlagCompletionFunc(kind, completeNames(kind)) // it fails if a sibling shares the flag
		}
	}
	if c.Flag("config") != nil {
		c.RunE = withKnownNames(c.RunE, own)
	}
	if reads && c.Flag("id") != nil {
		takeID(c)
	}
}

// takeID lets a command take the value of --id as an argument.
func takeID(c *cobra.Command) {
	run := c.RunE
	c.Use += " [EVENT-ID]"
	c.Args, c.ValidArgsFunction = usage(cobra.MaximumNArgs(1)), cobra.NoFileCompletions
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return run(c, nil)
		}
		switch id, flag := args[0], c.Flag("id"); {
		case id == "": // it would select every event
			return fmt.Errorf("%w: the argument is empty: specify an event ID", errUsage)
		case dialectOf(id) != "" && (strings.Contains(id, "://") || password.MayBeIn(id)):
			return errSource
		case flag.Changed && flag.Value.String() != id:
			return fmt.Errorf("%w: the argument and --id differ: specify only one ID", errUsage)
		}
		if err := c.Flags().Set("id", args[0]); err != nil {
			return err
		}
		return run(c, nil)
	}
}

// takesOneFile reports whether the command's own code reads only one --config.
func takesOneFile(c *cobra.Command) bool {
	f := c.Flag("config")
	if f == nil {
		return false
	}
	_, list := f.Value.(*fileList)
	return !list && f.Value.Type() == "string"
}

// valuesOf returns all values that a flag was given. It returns none if the command lacks the flag.
func valuesOf(c *cobra.Command, name string) []string {
	f := c.Flag(name)
	if f == nil || !f.Changed {
		return nil
	}
	all := []string{f.Value.String()}
	switch v := f.Value.(type) {
	case *watchedValue:
		all = v.given
	case *fileList:
		all = *v
	case pflag.SliceValue:
		all = v.GetSlice()
	}
	return slices.DeleteFunc(slices.Clone(all), func(value string) bool { return value == "" })
}

// configsOf returns the configurations that a command line names.
func configsOf(c *cobra.Command) []string {
	if c.Name() == "backfill" {
		return append(valuesOf(c, "config"), valuesOf(c, "from")...)
	}
	return valuesOf(c, "config")
}

// runFunc is the work of a command.
type runFunc = func(*cobra.Command, []string) error

// noTablesError is the error for a configuration without the tables that a command reads.
type noTablesError struct{ error }

func (e noTablesError) Unwrap() error { return e.error }

// fileResult is what a command has printed for one of several files.
type fileResult struct {
	Config string          `json:"config"`
	Result json.RawMessage `json:"result"`
}

// forEachFile runs a command once for each --config. A file that fails does not hide the others.
func forEachFile(run runFunc) runFunc {
	return func(c *cobra.Command, args []string) error {
		files := valuesOf(c, "config")
		if len(files) < 2 {
			return run(c, args)
		}
		if c.Flags().Changed("after") {
			return fmt.Errorf("%w: --after requires a single --config, because each database has its own sequence numbers", errUsage)
		}
		var loaded services // only for the warnings about their variables; run reports the errors
		for _, file := range files {
			_, _ = loaded.load(c, file)
		}
		out := c.OutOrStdout()
		defer c.SetOut(out)
		var results []fileResult
		errs := make([]error, len(files))
		for i, file := range files {
			var text bytes.Buffer
			c.SetOut(&text)
			if errs[i] = c.Flags().Set("config", file); errs[i] == nil {
				errs[i] = run(c, args)
			}
			if text.Len() > 0 {
				results = append(results, fileResult{withoutLogins(file, files), text.Bytes()})
			}
		}
		c.SetOut(out)
		return cmp.Or(printResults(c, results), printFailures(c, files, errs))
	}
}

// printResults prints one JSON document if the results are JSON, and otherwise each below its file's name.
func printResults(c *cobra.Command, results []fileResult) error {
	if len(results) > 0 && !slices.ContainsFunc(results, func(r fileResult) bool { return !json.Valid(r.Result) }) {
		return printJSON(c.OutOrStdout(), results)
	}
	parts := make([]string, len(results))
	for i, r := range results {
		parts[i] = fmt.Sprintf("==> %s <==\n%s", printable(r.Config), r.Result)
	}
	_, err := fmt.Fprint(c.OutOrStdout(), strings.Join(parts, "\n"))
	return err
}

// The outcomes for one file, from the least to the most important. An event or an inbox need only be in
// one of the files, so a success is more important than their absence.
const (
	lacksTables = iota
	lacksEvent
	succeeded
	foundProblem
	failedToRun
)

func importanceOf(err error) int {
	switch code := exitCode(err); {
	case errors.As(err, new(noTablesError)):
		return lacksTables
	case code == exitNoRow:
		return lacksEvent
	case code == exitOK:
		return succeeded
	case code == exitFailed || code == exitUsage:
		return failedToRun
	}
	return foundProblem
}

// printFailures prints the errors that matter, and returns the most important one.
func printFailures(c *cobra.Command, files []string, errs []error) error {
	worst := slices.MaxFunc(errs, func(a, b error) int { return importanceOf(a) - importanceOf(b) })
	if worst == nil {
		return nil
	}
	for i, err := range errs {
		if err == nil || importanceOf(err) < min(importanceOf(worst), succeeded) {
			continue
		}
		_ = c.Flags().Set("config", files[i]) // printError adds this flag to a command that the error recommends
		printError(c, fmt.Errorf("%s: %w", files[i], err), files)
	}
	return printedError{worst}
}

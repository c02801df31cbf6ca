// Package cli provides the seambus CLI as a library, so that you can build it with your own
// transport drivers:
//
//	func main() { cli.Main(rabbit.Driver) }
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	_ "time/tzdata" // Windows has no zone files, and some systems lack older names such as US/Eastern

	_ "github.com/go-sql-driver/mysql" // registers the driver mysql
	_ "github.com/jackc/pgx/v5/stdlib" // registers the driver pgx
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	_ "modernc.org/sqlite" // registers the driver sqlite

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/shutdown"
	"github.com/seambus/seambus/internal/safetext/password"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Exit codes, as the comment of the command seambus documents them.
const (
	exitOK      = 0
	exitFailed  = 1
	exitUsage   = 2
	exitPending = 3
	exitNoRow   = 4
	exitBroken  = 5
	exitWrong   = 6
	exitUnknown = 7
)

var (
	errUsage   = errors.New("invalid usage")
	errAudit   = errors.New("--by and --why are required for the audit log")
	errRefused = errors.New("nothing was done: every dead letter was refused")
	errPending = errors.New("migrations are pending: run `" + migrateUp + "`")
)

// Main runs the CLI with the process's arguments and then exits the process.
//
// Config files can use the built-in transports and those of drivers. A driver overrides the
// built-in transport with the same scheme. Nil drivers are ignored.
//
// If a transport has no driver, commands can still read the databases, but report the broker as
// unknown. With a driver, check also validates the transport's settings and guarantees, and relay
// and drill can use the broker; see docs/reference/watermill.md#commands.
func Main(drivers ...transport.Driver) {
	ctx, stop := signals()
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr, drivers...)
	stop()
	os.Exit(code)
}

// signals returns a context that ends with the first signal to stop. The second one ends the
// process at once.
func signals() (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(shutdown.SameSignal, stop) })
	return ctx, stop
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, args []string, out, errOut io.Writer, own ...transport.Driver) int {
	root := newRoot(own...)
	watchRepeats(root)
	root.SetArgs(args)
	root.SetOut(&plainWriter{w: out})
	root.SetErr(&plainWriter{w: errOut})
	c, err := execute(ctx, root)
	if _, printed := errors.AsType[printedError](err); !printed {
		printError(c, err, args)
	}
	return exitCode(err)
}

// printedError only decides the exit code.
type printedError struct{ error }

func (e printedError) Unwrap() error { return e.error }

// printError prints the error of a command, without the passwords that args may contain.
func printError(c *cobra.Command, err error, args []string) {
	if err == nil || errors.Is(err, errWrong) { // check has already printed its problems
		return
	}
	text := err.Error()
	if dialect.TroubleOf(err) == dialect.NoTables && !strings.Contains(text, migrateUp) {
		text += ": " + string(dialect.NoTables)
	}
	c.PrintErrln("seambus:", withoutLogins(withMigrateFlags(c, text), args))
}

// execute runs the command. Cobra answers --help and --version before it checks the arguments, so
// `seambus migrations --help` would succeed.
func execute(ctx context.Context, root *cobra.Command) (*cobra.Command, error) {
	c, err := root.ExecuteContextC(ctx)
	if err == nil && c.HasSubCommands() {
		err = c.ValidateArgs(c.Flags().Args())
	}
	return c, err
}

// withoutLogins removes the arguments that may contain a password from an error. Such an argument is
// a URL in the wrong place, for example after --config.
func withoutLogins(text string, args []string) string {
	for _, arg := range args {
		if flag, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(flag, "--") {
			arg = value
		}
		if password.MayBeIn(arg) {
			text = strings.NewReplacer(strconv.Quote(arg), "(hidden)", arg, "(hidden)").Replace(text)
		}
	}
	return text
}

// newRoot returns the command with all commands below it.
func newRoot(own ...transport.Driver) *cobra.Command {
	root := &cobra.Command{
		Use: "seambus", Short: "Operate Seambus outboxes and inboxes", SilenceUsage: true, SilenceErrors: true, Version: build().version,
		Example:           "  seambus status --config shop.yaml --config billing.yaml\n  seambus deadletter list --config billing.yaml\n  seambus check --config billing.yaml",
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return errors.Join(chosen(c), repeated(c)) },
	}
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if err.Error() == "unknown flag: --dsn" {
			return errSource
		}
		if words := c.Flags().Args(); c.HasSubCommands() && len(words) > 0 { // the flag belongs to the command that was meant
			if unknown := c.ValidateArgs(words); unknown != nil {
				return unknown
			}
		}
		return fmt.Errorf("%w: %w", errUsage, err)
	})
	root.AddCommand(statusCommand(own), migrateCommand(), backfillCommand(), deadLetterCommand(), waitingCommand(), inboxCommand(own), logCommand(), outboxCommand(), scheduleCommand(), drillCommand(own), metricsCommand(own), relayCommand(own),
		bridgeCommand(), checkCommand(own), createCommand(own), describeCommand(own), traceCommand(), consoleCommand(own), contractCommand(), verifyCommand(own), swapCommand(own), eraseCommand(own),
		publishCommand(own), tailCommand(own), versionCommand(), completionCommand())
	for _, group := range root.Commands() {
		if group.HasSubCommands() {
			group.Example = examplesOf(group)
		}
	}
	requireSubcommands(root)
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"}) // it was just added
	help.Args = usage(helpTopic)
	groupByTask(root)
	shareForms(root, own)
	return root
}

// requireSubcommands lets each command that only groups others fail if none of these is named. Cobra
// would print the help and report success, so a mistyped pipeline would pass.
func requireSubcommands(c *cobra.Command) {
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, sub.Name())
		requireSubcommands(sub)
	}
	if names == nil || c.Runnable() {
		return
	}
	choice := "choose from: " + strings.Join(names, ", ") + "; see `" + c.CommandPath() + " --help`"
	c.Args = usage(func(c *cobra.Command, args []string) error {
		if err := cobra.NoArgs(c, args); err != nil {
			return fmt.Errorf("%w; %s", err, choice)
		}
		return nil
	})
	c.RunE = func(c *cobra.Command, _ []string) error {
		return fmt.Errorf("%w: %s requires a subcommand; %s", errUsage, c.Name(), choice)
	}
}

// helpTopic returns an error if the arguments of help do not name a command.
func helpTopic(help *cobra.Command, args []string) error {
	c, rest, err := help.Root().Find(args)
	if err != nil {
		return err
	}
	return cobra.NoArgs(c, rest)
}

// examplesOf returns the first example of each command of a group.
func examplesOf(group *cobra.Command) string {
	var all []string
	for _, c := range group.Commands() {
		for line := range strings.SplitSeq(c.Example, "\n") {
			if strings.Contains(line, c.CommandPath()) { // other lines only prepare it
				all = append(all, line)
				break
			}
		}
	}
	return strings.Join(all, "\n")
}

func exitCode(err error) int {
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, errPending), errors.Is(err, errSwapWaits):
		return exitPending
	case errors.Is(err, outbox.ErrNoRow), errors.Is(err, inbox.ErrNotParked), errors.Is(err, errRefused),
		errors.Is(err, errUnknownEvent), errors.Is(err, inbox.ErrNotWaiting), errors.Is(err, errNoneMoved), errors.Is(err, errNoSubscription),
		errors.Is(err, errUnknownName):
		return exitNoRow
	case errors.Is(err, errBroken), errors.Is(err, errBreaks), errors.Is(err, errMissing), errors.Is(err, errOrphans), errors.Is(err, errKept):
		return exitBroken
	case errors.Is(err, errWrong), errors.Is(err, errCritical):
		return exitWrong
	case errors.Is(err, errStatusUnknown), errors.Is(err, errUnverified), errors.Is(err, errSwapUnknown), errors.Is(err, errEraseUnknown),
		errors.Is(err, errRenameUnknown):
		return exitUnknown
	case errors.Is(err, errUsage):
		return exitUsage
	default:
		return exitFailed
	}
}

// migrateUp is the command that errors of the library recommend. The library does not know the
// flags that reach the database.
const migrateUp = dbschema.MigrateUp

// withMigrateFlags adds the flags of the failed command to migrateUp in an error, so that users can
// paste the command.
func withMigrateFlags(c *cobra.Command, text string) string {
	var flags []string
	for _, name := range []string{"config", "dialect", "dsn-env", "prefix", "database"} {
		f := c.Flags().Lookup(name)
		if f == nil || !f.Changed {
			continue
		}
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok && len(list.GetSlice()) > 0 {
			value, _, _ = strings.Cut(list.GetSlice()[0], "=") // metrics accepts prefix=name
		}
		flags = append(flags, "--"+name, value)
	}
	return dbschema.WithFlags(text, flags...)
}

// chosen returns an error for a filter flag with an empty value, for example from a shell variable
// that is not set. An empty value would select every row.
func chosen(c *cobra.Command) error {
	var errs []error
	for _, name := range []string{"group", "topic", "type", "key", "class", "id", "state", "since", "until"} {
		f := c.Flags().Lookup(name)
		switch {
		case f == nil || !f.Changed || f.Value.String() != "":
		case strings.Contains(f.Usage, "; required"):
			errs = append(errs, fmt.Errorf("%w: --%s is empty: specify a value", errUsage, name))
		default:
			errs = append(errs, fmt.Errorf("%w: --%s is empty: omit it to select all values", errUsage, name))
		}
	}
	return errors.Join(errs...)
}

// errSource is the error for a data source name on the command line, where other users could read
// its password.
var errSource = fmt.Errorf("%w: pass the DSN in the SEAMBUS_DSN environment variable, or use --config", errUsage)

// usage wraps the error of an argument check, so that it has the exit code of wrong usage.
func usage(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		err := check(c, args)
		switch {
		case err == nil:
			return nil
		case slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, "://") || password.MayBeIn(arg) }):
			return errSource // the other error would print the argument with its password
		default:
			return fmt.Errorf("%w: %w", errUsage, err)
		}
	}
}

// sayf writes text for people. It ignores errors: if the output is broken, a later write that is
// checked fails too.
func sayf(w io.Writer, format string, args ...any) { _, _ = fmt.Fprintf(w, format, args...) }

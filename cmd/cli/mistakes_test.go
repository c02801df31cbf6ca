package cli

import (
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/spf13/cobra"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// configured writes a configuration with two databases, two outboxes and an inbox, and changes to
// its directory. The variable with the broker's password is not set, because these commands do not
// need it.
func configured(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	for name, text := range map[string]string{
		"seambus.yaml": `version: 1
transport: kafka://user:${env:SEAMBUS_TEST_NO_SUCH_VARIABLE}@127.0.0.1:1
databases:
  main: {url: "sqlite://` + dir + `/main.db"}
  audit: {url: "sqlite://` + dir + `/audit.db"}
outboxes:
  default: {database: main, retention: 1ns}
  billing: {database: audit, prefix: billing_}
inbox: {database: main}
`,
		"lost.yaml": `version: 1
transport: memory
databases:
  main: {url: "sqlite://nodir/main.db"}
outboxes:
  default: {}
`,
		"only record.yaml": `version: 1
transport: memory
databases:
  main: {url: "sqlite://` + dir + `/main.db"}
outboxes:
  default: {}
`,
		"search.yaml": `version: 1
transport: memory
databases:
  main: {url: "sqlite://` + dir + `/main.db"}
inbox: {}
subscriptions:
  orders/search: {timeout: 2s}
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// words splits a command line at spaces, but not within single quotes.
func words(line string) []string {
	var all []string
	for i, part := range strings.Split(line, "'") {
		if i%2 == 1 {
			all = append(all, part)
		} else {
			all = append(all, strings.Fields(part)...)
		}
	}
	return all
}

// Each mistake has a message that says what to do.
func TestMistakesOfOperators(t *testing.T) {
	configured(t)
	t.Setenv("SEAMBUS_DSN", "")
	t.Setenv(variable, "")
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"outbox status", exitUsage, "no database specified: pass --config seambus.yaml, or set SEAMBUS_DSN"},
		{"outbox status --dialect postgres", exitUsage, "environment variable SEAMBUS_DSN is empty"},
		{"outbox status --config sea.yaml", exitUsage, "sea.yaml: no such file"},
		{"outbox status --config seambus.yaml", exitUsage, "audit.db; to create it, run `seambus migrate up --config seambus.yaml`"},
		{"migrate status --config seambus.yaml", exitPending, "run `seambus migrate up --config seambus.yaml`"},
		{"migrate status --config 'only record.yaml'", exitPending, "run `seambus migrate up --config 'only record.yaml'`"},
		{"migrate up --config lost.yaml", exitFailed, "databases.main of lost.yaml: directory nodir does not exist: create it"},
		{"migrate status --config lost.yaml", exitFailed, "databases.main of lost.yaml: directory nodir does not exist: create it"},
		{"metrics --config lost.yaml", exitUsage, "databases.main of lost.yaml points to a file that cannot be created: directory nodir does not exist: create it"},
		{"outbox status --config lost.yaml", exitUsage, "databases.main of lost.yaml points to a file that cannot be created: directory nodir does not exist: create it"},
		{"migrate up --config seambus.yaml --database shop", exitUsage, `seambus.yaml has no database "shop", choose from: audit, main`},
		{"migrate up --database main", exitUsage, "--database refers to a database in a config file: add --config FILE"},
		{"migrate print --config seambus.yaml", exitUsage, "choose one with --database from: audit, main"},
		{"migrate up --config 'only record.yaml' --set inbox", exitUsage, `only record.yaml has no table set "inbox", choose from: outbox`},
		{"migrate up --config seambus.yaml", exitOK, ""},
		{"outbox list --config seambus.yaml", exitUsage, "list requires a single outbox: choose it with --outbox from: billing, default"},
		{"outbox list --config seambus.yaml --outbox mail", exitUsage, `seambus.yaml has no outbox "mail", choose from: billing, default`},
		{"outbox list --outbox billing", exitUsage, "--outbox refers to an outbox in a config file: add --config FILE"},
		{"outbox list --config seambus.yaml --prefix billing_", exitUsage, "--prefix cannot be used with --config"},
		{"outbox list --config seambus.yaml --dialect sqlite", exitUsage, "--dialect cannot be used with --config"},
		{"outbox show --config seambus.yaml --outbox billing", exitUsage, "an event ID is required"},
		{"outbox show --config seambus.yaml --outbox billing --id x", exitNoRow, `no such row in the outbox: ID "x"`},
		{"outbox retry --config seambus.yaml --outbox billing --all", exitUsage, "--by and --why are required"},
		{"outbox retry --config seambus.yaml --outbox billing --by ann --why x", exitUsage, "select rows with a filter, or pass --all"},
		{"outbox lst --config seambus.yaml", exitUsage, "unknown command"},
		{"outbox status postgres://shop:secret@db/shop", exitUsage, "seambus: invalid usage: pass the DSN in the SEAMBUS_DSN environment variable"},
		{"outbox status --dsn postgres://shop:secret@db/shop", exitUsage, "seambus: invalid usage: pass the DSN in the SEAMBUS_DSN environment variable"},
		{"outbox list --config seambus.yaml --outbox billing --since yesterday", exitUsage, "2026-01-31T08:00:00Z, 2h or 2d"},
		{"deadletter list --config 'only record.yaml'", exitUsage, "only record.yaml has no inbox"},
		{"deadletter show --config seambus.yaml", exitUsage, "an event ID is required"},
		{"deadletter discard --config seambus.yaml --all", exitUsage, "--by and --why are required"},
		{"deadletter redrive --config seambus.yaml --by ann --why x", exitUsage, "select dead letters with a filter, or pass --all"},
		{"deadletter redrive --config seambus.yaml --all --by ann --why x", exitNoRow, "no such dead letter: the inbox has none"},
		{"deadletter redrive --config seambus.yaml --group mail --key 7 --by ann --why x", exitNoRow, `no such dead letter: group "mail", key "7"`},
		{"inbox forget --config seambus.yaml --group mail --by ann --why x", exitUsage, "--key or --since"},
		{"backfill --config search.yaml --group= --topic orders", exitUsage, "--group is empty: specify a value"},
		{"backfill --config search.yaml --group search --topic orders", exitUsage, "search.yaml has no outboxes: pass the producer's config file with --from"},
		{"backfill --config search.yaml --group serach --topic orders --from seambus.yaml", exitUsage, "search.yaml has no subscription orders/serach, only orders/search;"},
		{"metrics --config seambus.yaml --every 1ms", exitUsage, "want 1s or more"},
		{"metrics --config seambus.yaml --prefix seambus_", exitUsage, "--prefix cannot be used with --config"},
	} {
		code, _, errOut := call(t, words(c.args)...)
		if code != c.code || !strings.Contains(errOut, c.want) {
			t.Errorf("seambus %s: exit %d, %q; want %d and %q", c.args, code, errOut, c.code, c.want)
		}
	}
}

// Only `migrate up` creates a SQLite file. Others would create one for a mistyped name.
func TestReadingCommandsCreateNoFile(t *testing.T) {
	configured(t)
	for _, line := range []string{"metrics", "migrate status", "outbox status", "inbox pauses", "check"} {
		_, _, _ = call(t, words(line+" --config 'only record.yaml'")...)
		if files, err := filepath.Glob("*.db*"); err != nil || len(files) > 0 {
			t.Fatalf("%s creates %v, %v", line, files, err)
		}
	}
}

// The command that an error recommends works when it is pasted.
func TestCommandInAnErrorCanBeCopied(t *testing.T) {
	configured(t)
	for name, c := range map[string]struct{ dsn, args string }{
		"with a configuration": {"", "outbox status --config seambus.yaml"},
		"with a data source":   {"shop.db", "outbox status"},
		"with a prefix":        {"shop.db", "outbox status --dialect sqlite --prefix shop_"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("SEAMBUS_DSN", c.dsn)
			code, _, errOut := call(t, words(c.args)...)
			_, remedy, _ := strings.Cut(errOut, "`seambus ")
			remedy, _, found := strings.Cut(remedy, "`")
			if code == exitOK || !found {
				t.Fatalf("%s: exit %d, %q, want an error with a remedy", c.args, code, errOut)
			}
			if code, _, errOut := call(t, words(remedy)...); code != exitOK {
				t.Fatalf("%s: exit %d, %s", remedy, code, errOut)
			}
			if code, _, errOut := call(t, words(c.args)...); code != exitOK {
				t.Errorf("%s after %s: exit %d, %s", c.args, remedy, code, errOut)
			}
		})
	}
}

// Each help text has an example, and each example is a command line that parses.
func TestEachHelpTextHasAnExample(t *testing.T) {
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		if c.Name() == "help" {
			return
		}
		if !strings.Contains(c.Example, c.CommandPath()) {
			t.Errorf("%s has no example of itself", c.CommandPath())
		}
		for line := range strings.Lines(c.Example) {
			_, args, ok := strings.Cut(line, "seambus ")
			if !ok {
				continue // another program's command line
			}
			args, _, _ = strings.Cut(args, " >")
			found, rest, err := newRoot().Find(words(args))
			if err == nil {
				err = found.ParseFlags(rest)
			}
			if err != nil || !found.Runnable() {
				t.Errorf("%s: the example %q does not parse: %v", c.CommandPath(), line, err)
			}
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(newRoot())
}

func TestVersionNamesModuleCommitAndGo(t *testing.T) {
	code, out, _ := call(t, "version")
	if code != exitOK || !strings.Contains(out, "seambus ") || !strings.Contains(out, "commit ") || !strings.Contains(out, "go1.") {
		t.Errorf("exit %d, %q", code, out)
	}
}

// The retention of a configured outbox counts for a sweep, and not the flag's default.
func TestSweepUsesTheConfiguredRetention(t *testing.T) {
	configured(t)
	for _, line := range []string{"migrate up --config seambus.yaml", "outbox sweep --config seambus.yaml --outbox default --by ann --why x"} {
		if code, _, errOut := call(t, words(line)...); code != exitOK {
			t.Fatalf("%s: exit %d, %s", line, code, errOut)
		}
	}
	if _, out, _ := call(t, words("outbox audit --config seambus.yaml --outbox default")...); !strings.Contains(out, "older than 1ns") {
		t.Errorf("the audit says %s, want a sweep of what is older than 1ns", out)
	}
}

// hostile is text that would turn a terminal's text red, rename its window and write backwards.
const hostile = "\x1b[31m\x1b]0;x\a\u009b31m\u202e"

// No command lets the text of events control the terminal. Producers choose keys, headers and error
// texts.
func TestTextOfEventsIsPrintedWithoutControlCharacters(t *testing.T) {
	d := dialecttest.SQLite(t)
	t.Setenv("SEAMBUS_DSN", d.DSN)
	db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	msg := message.NewMessage("e1", []byte("{}"))
	msg.Metadata = message.Metadata{event.MetaID: "e1", header.Type: hostile, "note": hostile, hostile: "x"}
	err = in.Put(t.Context(), &event.DeadLetter{
		Message: msg, Topic: "orders", Group: "mail", ID: "e1", Source: hostile, Key: "k" + hostile, Class: event.ClassPermanent, Reason: hostile,
		History: []event.Failure{{Attempt: 1, Class: event.ClassPermanent, Reason: hostile}}, Attempts: 1, Time: time.Now(),
	})
	if err != nil {
		t.Fatal(err)
	}
	recordHostile(t, db)
	for _, line := range []string{
		"deadletter list", "deadletter list --json", "deadletter show --id e1 --payload",
		"outbox list", "outbox list --json", "outbox show --id o1 --payload",
		"outbox discard --all --by ann --why x", "outbox retry --id 'o1" + hostile + "' --by ann --why x",
		"deadletter redrive --all --by 'ann" + hostile + "' --why x --dry-run", "deadletter discard --all --by 'ann" + hostile + "' --why x",
		"deadletter audit", "deadletter audit --json", "deadletter list --class '" + hostile + "'", "outbox audit", "metrics",
	} {
		_, out, errOut := call(t, words(line)...)
		if strings.ContainsAny(out+errOut, "\x1b\a\u009b\u202e") {
			t.Errorf("seambus %q gives the terminal control characters:\n%q", line, out+errOut)
		}
		if out+errOut == "" {
			t.Errorf("seambus %q prints nothing", line)
		}
	}
}

// recordHostile writes an outbox row whose key has control characters that the library accepts.
func recordHostile(t *testing.T, db *sql.DB) {
	t.Helper()
	tr := memory.New()
	t.Cleanup(func() { _ = tr.Close() })
	box, err := outbox.New(db, tr)
	if err != nil {
		t.Fatal(err)
	}
	topic := event.NewTopic("orders", rude{})
	if err := box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, rude{}) }); err != nil {
		t.Fatal(err)
	}
}

type rude struct{}

func (rude) EventType() string    { return "order.shipped" }
func (rude) PartitionKey() string { return "k\u009b31m\u202e" }
func (rude) EventID() string      { return "o1" }

// The escapes are valid in JSON, so a program reads the original text.
func TestPlainWriterKeepsTheMeaningOfJSON(t *testing.T) {
	var out strings.Builder
	w := &plainWriter{w: &out}
	text := `{"key":"` + "a\u009b\u202e😀\U000e0001é" + `"}`
	for i := range len(text) { // one character may arrive in several writes
		if n, err := w.Write([]byte(text[i : i+1])); n != 1 || err != nil {
			t.Fatal(n, err)
		}
	}
	if want := `{"key":"a\u009b\u202e😀\udb40\udc01é"}`; out.String() != want {
		t.Errorf("%s, want %s", out.String(), want)
	}
	broken := &plainWriter{w: failing{}}
	if n, err := broken.Write([]byte("x")); n != 0 || err == nil {
		t.Errorf("a write that failed returned %d, %v", n, err)
	}
}

type failing struct{}

func (failing) Write([]byte) (int, error) { return 0, errors.New("no space left") }

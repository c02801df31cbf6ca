package cli

import (
	"database/sql"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// logCommands writes seambus.yaml for a new database into a new working directory. It returns the
// database, and a function that runs a command and checks its exit code and its output.
func logCommands(t *testing.T) (*sql.DB, func(line string, code int, text string)) {
	t.Helper()
	d := dialecttest.SQLite(t)
	t.Chdir(t.TempDir())
	file, _, _ := strings.Cut(strings.TrimPrefix(d.DSN, "file:"), "?")
	text := "version: 1\ntransport: sql://main\ndatabases: {main: {url: 'sqlite://" + file + "'}}\ninbox: none\nsubscriptions: {orders/billing: {}}\n"
	if err := os.WriteFile("seambus.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	want := func(line string, code int, text string) {
		t.Helper()
		got, stdout, errOut := call(t, words(line)...)
		out := stdout + errOut
		if got != code || !strings.Contains(out, text) {
			t.Errorf("%s: exit code %d, want %d; said %q, want %q", line, got, code, out, text)
		}
	}
	want("migrate up --config seambus.yaml", exitOK, "log: applied 0001_init")
	return d.Open(t), want
}

func TestGroupsOfTheLogAreListedAndRemoved(t *testing.T) {
	db, want := logCommands(t)
	tr, err := sqllog.New(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err == nil {
		_, err = sub.Subscribe(t.Context(), "orders")
	}
	if err != nil {
		t.Fatal(err)
	}
	await.That(t, "the group has a member", func() bool {
		groups, err := logs.Groups(t.Context(), db)
		return err == nil && len(groups) == 1 && groups[0].Members == 1
	})
	const remove = "log remove --config seambus.yaml --topic orders --group billing"
	want(remove, exitFailed, "the group has members")
	want(remove+" --discard", exitFailed, "the group has members")
	if err := tr.Close(); err != nil {
		t.Fatal(err)
	}
	want("log groups --config seambus.yaml", exitOK, "orders  billing  0            0")
	want("log groups --config seambus.yaml --json", exitOK, `"group": "billing"`)
	want("metrics --config seambus.yaml", exitOK, `seambus_log_group_idle_seconds{group="billing",topic="orders"}`)
	want(remove, exitOK, "removed group billing of topic orders; events that it had not handled: 0")
	want(remove, exitUsage, "the topic has no such group")
	want("log remove --config seambus.yaml", exitUsage, "--topic and --group are required")
	want("log remove-topic --config seambus.yaml --topic orders", exitOK, "deleted topic orders; events that no group had handled: 0")
	want("log remove-topic --config seambus.yaml --topic orders", exitFailed, "there is no such topic")
	want("log remove-topic --config seambus.yaml", exitUsage, "--topic is required")
}

// Without --discard, a removal that would lose events says how many, and does nothing.
func TestRemovalThatLosesEventsNeedsDiscard(t *testing.T) {
	db, want := logCommands(t)
	tr, err := sqllog.New(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	if err := tr.Publisher().Publish("orders", message.NewMessage("a", nil), message.NewMessage("b", nil)); err != nil {
		t.Fatal(err)
	}
	const removeTopic = "log remove-topic --config seambus.yaml --topic orders"
	want(removeTopic, exitFailed, "2 events are not handled, so nothing was removed: the first group that subscribes will receive them; add --discard")

	if _, err := db.ExecContext(t.Context(), `INSERT INTO seambus_log_groups (topic, grp, seen_at) VALUES ('orders', 'billing', 0), ('orders', 'mail', 0)`); err != nil {
		t.Fatal(err)
	}
	if _, err := db.ExecContext(t.Context(), `INSERT INTO seambus_log_positions (topic, grp, part, position) SELECT topic, 'billing', part, 0 FROM seambus_log_partitions`); err != nil {
		t.Fatal(err)
	}
	const check = "check --config seambus.yaml"
	want(check, exitOK, "warn   seambus.yaml:2: transport: group billing of topic orders has had no member for ")
	want(check, exitOK, "new events are kept for it (2 are not handled): start this service\n")
	want(check, exitOK, "(0 are not handled): start its service or, if the group is no longer used, remove it with `seambus log remove`\n")
	want(check, exitOK, "seambus.yaml: 2 warnings\n")
	want(check+" --json", exitOK, `"ok": true`)

	const remove = "log remove --config seambus.yaml --topic orders --group "
	want(remove+"mail", exitOK, "removed group mail of topic orders; events that it had not handled: 0")
	want(remove+"billing", exitFailed, "2 events are not handled, so nothing was removed: start the group's service to handle them; add --discard")
	want(remove+"billing", exitFailed, `"seambus swap status" reports done and "seambus verify" exits with 0`)
	want("log groups --config seambus.yaml", exitOK, "orders  billing  2 ")
	want(remove+"billing --discard", exitOK, "removed group billing of topic orders; events that it had not handled: 2")
	if err := tr.Publisher().Publish("orders", message.NewMessage("c", nil)); err != nil {
		t.Fatal(err)
	}
	want(removeTopic, exitFailed, "1 event is not handled")
	want(removeTopic+" --discard", exitOK, "deleted topic orders; events that no group had handled: 1")
}

func TestStatusSaysToRemoveTheOldGroupOfAMovedTopic(t *testing.T) {
	db, want := logCommands(t)
	text, err := os.ReadFile("seambus.yaml")
	if err != nil {
		t.Fatal(err)
	}
	other, _, _ := strings.Cut(string(text), "subscriptions")
	moved := strings.Replace(string(text), "inbox: none", "inbox: {}", 1) + "service: billing\ntransports: {local: memory}\ntopics: {orders: {transport: local}}\n"
	if err := errors.Join(os.WriteFile("other.yaml", []byte(other), 0o600), os.WriteFile("moved.yaml", []byte(moved), 0o600)); err != nil {
		t.Fatal(err)
	}
	want("migrate up --config moved.yaml", exitOK, "inbox")
	if _, err := db.ExecContext(t.Context(), `INSERT INTO seambus_log_groups (topic, grp, seen_at) VALUES ('orders', 'billing', 0)`); err != nil {
		t.Fatal(err)
	}
	want("status --config other.yaml", exitWrong, "If it belongs to another service")
	// Unknown, because nothing shows the members on the new broker.
	want("status --config other.yaml --config moved.yaml", exitUnknown, "warning: billing, group billing on orders: The group uses another broker")
}

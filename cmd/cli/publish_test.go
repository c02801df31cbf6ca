package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/ops/contract"
)

// shopFile writes the file of a service on the transport sql, which records orders and handles them.
func shopFile(t *testing.T, rest string) string {
	t.Helper()
	file := billingFile(t, fmt.Sprintf("service: shop\ntransport: sql://main\ndatabases: {main: {url: 'sqlite://%s/main.db'}}\n%s", t.TempDir(), rest))
	printsAll(t, exitOK, []string{"migrate", "up", "--config", file}, "")
	printsAll(t, exitOK, []string{"create", "--config", file}, "")
	return file
}

// publishes runs a command line with a file that has the text in.
func publishes(t *testing.T, wantCode int, file, line, in string, wants ...string) {
	t.Helper()
	events := filepath.Join(t.TempDir(), "events.jsonl")
	succeeds(t, os.WriteFile(events, []byte(in), 0o600))
	printsAll(t, wantCode, append(strings.Fields(line), "--config", file, events), wants...)
}

func keyDirectory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	succeeds(t, os.WriteFile(filepath.Join(dir, "one"), []byte(strings.Repeat("5a", 32)), 0o600))
	succeeds(t, os.WriteFile(filepath.Join(dir, "current"), []byte("one"), 0o600))
	return dir
}

func TestPublishUsesTheSourceTheKeysAndTheRouteOfTheService(t *testing.T) {
	t.Parallel()
	keys := keyDirectory(t)
	file := billingFile(t, fmt.Sprintf(`service: shop
transport: memory
transports: {log: 'sql://main'}
topics: {orders: {transport: log}}
databases: {main: {url: 'sqlite://%s/main.db'}}
outboxes: {default: {source: checkout}}
encryption: {orders: {keys: %q}, only-in-the-service: {keys: %[2]q}}`, t.TempDir(), keys))
	stack := openStack(t, file)
	publishes(t, exitOK, file, publishShipped, `{"order": "a", "n": 1}`, "published 1 event on topic orders")
	publishes(t, exitOK, file, publishShipped+" --record", `{"order": "a", "n": 2}`, "recorded 1 event")
	publishes(t, exitOK, file, "publish --topic plain --type x --no-key --record", `{}`, "recorded 1 event")
	publishes(t, exitUsage, file, "publish --topic plain --type x --no-key", `{}`, "only within one process: add --record")
	record(context.Background(), t, stack, shipped{Order: "a", N: 3})
	sameForm(t, relayed(t, stack, 3), event.KeyFiles(keys))
}

// A relative path names another file in another directory, and no service would read that one.
func TestPublishCreatesNoDatabase(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := billingFile(t, fmt.Sprintf("service: shop\ntransport: sql://main\ndatabases: {main: {url: 'sqlite://%s/main.db'}}\noutboxes: {default: {}}", dir))
	for _, how := range []string{"", " --record"} {
		publishes(t, exitUsage, file, publishShipped+how, `{"order": "a", "n": 1}`, "nothing was sent", "main.db", "does not exist")
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("the directory has %v: %v", left, err)
	}
}

func TestPublishThroughAnOutboxNeedsEachDatabaseWithTables(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := billingFile(t, fmt.Sprintf("service: shop\ntransport: sql://log\ndatabases: {main: {url: 'sqlite://%s/main.db'}, log: {url: 'sqlite://%[1]s/log.db'}, "+
		"ids: {url: 'sqlite://%[1]s/ids.db'}, cache: {url: 'sqlite://%[1]s/cache.db'}}\noutboxes: {default: {database: main}}\ninbox: {database: ids}", dir))
	for _, name := range []string{"ids.db", "log.db", "main.db"} {
		publishes(t, exitUsage, file, publishShipped+" --record", `{"order": "a", "n": 1}`, "nothing was sent", name, "does not exist")
		succeeds(t, os.WriteFile(dir+"/"+name, nil, 0o600))
	}
	publishes(t, exitOK, file, publishShipped+" --record", `{"order": "a", "n": 1}`, "recorded 1 event")
}

func TestPublishNamesABadLineAndSendsNothing(t *testing.T) {
	t.Parallel()
	file := shopFile(t, "outboxes: {default: {}}")
	const good = "{\"order\": \"a\",\n \"n\": 9}\n"
	for bad, want := range map[string]string{
		`{"order": "a", "n": 8` + "\n" + `{"order": "a"}`: "line 3: the event is not valid JSON",
		`{"order": "a", "n": 8`:                           "line 3: the event is not valid JSON",
		`[{"order": "a", "n": 8}`:                         "the array has no closing ]",
		`[{"order": "a", "n": 8},` + "\n7]":               `line 4: "7" is not a JSON object`,
		`order,n`:                                         "write one JSON object on each line",
		"{\n“order”: 1}":                                  "line 4 has a typographic quotation mark",
		"{\"order\": \"caf\xe9\", \"n\": 1}":              "line 3: the event is not valid UTF-8",
		`{"n": 8}`:                                        `line 3: the key requires a non-empty string or an integer in field "order"`,
		`{"order": 41.0, "n": 8}`:                         "line 3: the key requires",
		`{"order": "a", "n": -1}`:                         `line 3: the version is "-1"`,
		`{"order": "a", "n": 9}`:                          `line 3: ID "a-9" is already used on line 1`,
		`{"order": "a\u0000", "n": 8}`:                    "control characters",
		strings.Repeat("{}\n", 12):                        "and 2 more",
		`{"order": "a", "n": 8, "x": "` + strings.Repeat("x", 20<<20) + `"}`: "line 3: ",
	} {
		for _, how := range []string{"", " --record"} {
			publishes(t, exitUsage, file, publishShipped+how, good+bad, "nothing was sent", want)
		}
	}
	publishes(t, exitUsage, file, publishShipped+" --header ce_id=1", good, "ce_id")
	publishes(t, exitUsage, file, publishShipped+" --header tenant=other", good, "is repeated")
	publishes(t, exitUsage, file, publishShipped+" --header region", good, "NAME=VALUE")
	publishes(t, exitUsage, file, publishShipped, " \n", "contains no events")

	// These are the first events, whatever program has saved them.
	publishes(t, exitOK, file, publishShipped, "\ufeff[\r\n {\"order\": \"a\",\r\n  \"n\": 1},\r\n {\"order\": \"a\", \"n\": 2}\r\n]\r\n\r\n", "2 events")
	publishes(t, exitOK, file, publishShipped, "\xff\xfe"+strings.Join(strings.Split(`{"order":"a","n":3}`, ""), "\x00")+"\x00", "1 event")
	stack := openStack(t, file)
	record(t.Context(), t, stack, shipped{Order: "a", N: 4})
	sameForm(t, relayed(t, stack, 4), nil)
}

func TestPublishRecordsAllEventsOrNone(t *testing.T) {
	t.Parallel()
	file := shopFile(t, "outboxes: {default: {}}")
	var in strings.Builder
	for n := range 2500 { // more than one batch
		fmt.Fprintf(&in, `{"order":"a","n":%d}`, n)
	}
	publishes(t, exitOK, file, publishShipped+" --record", `{"order":"a","n":2499,"other":true}`, "1 event")
	publishes(t, exitFailed, file, publishShipped+" --record", in.String(), "nothing was recorded", `"a-2499"`)
	var rows int
	succeeds(t, openStack(t, file).DB("main").QueryRow("SELECT count(*) FROM seambus_outbox").Scan(&rows))
	if rows != 1 {
		t.Errorf("the outbox has %d rows, want 1", rows)
	}
}

type invoiced struct {
	Customer struct {
		ID int64 `json:"id"`
	} `json:"customer"`
	Due time.Time `json:"due,omitzero"`
}

func (invoiced) EventType() string      { return "order.invoiced" }
func (invoiced) SchemaVersion() string  { return "2" }
func (e invoiced) PartitionKey() string { return fmt.Sprint("customer-", e.Customer.ID) }

func TestPublishTakesKeyAndSchemaFromAContract(t *testing.T) {
	t.Parallel()
	file, dir := shopFile(t, "outboxes: {default: {}}"), t.TempDir()
	c, err := contract.Of(event.NewTopic("orders", invoiced{}))
	succeeds(t, err)
	succeeds(t, c.Save(dir))
	line := "publish --topic orders --type order.invoiced --contract " + dir
	const good = `{"customer":{"id":9007199254740993},"due":"2030-01-02T03:04:05Z"}` + "\n"
	publishes(t, exitUsage, file, line, good+`{"customer":{"id":"7"}}`, "line 2: the event violates the contract", "id")
	publishes(t, exitUsage, file, line, good+`{"customer":{"id":7},"due":"2030-01-02"}`, "line 2: the event violates the contract", "due")
	publishes(t, exitUsage, file, line, good+`{"customer":{"id":7.0}}`, `line 2: the event violates the contract: field "customer.id" is 7.0`)
	publishes(t, exitUsage, file, line+" --key {customer.id}", good, "the contract specifies")
	publishes(t, exitUsage, file, line+" --schema-version 1", good, `the contract specifies "2"`)
	publishes(t, exitUsage, file, strings.Replace(line, "invoiced", "invoice", 1), good, `choose from ["order.invoiced"]`)
	publishes(t, exitUsage, file, line+" --no-key", good, "remove --no-key")
	publishes(t, exitOK, file, line, good, "1 event")
	env, err := event.FromMessage(relayed(t, openStack(t, file), 1)[0])
	succeeds(t, err)
	if env.PartitionKey != "customer-9007199254740993" || env.SchemaVersion != "2" || env.HasVersion || string(env.Data)+"\n" != good {
		t.Errorf("got %+v", env)
	}
}

func TestPublishRequiresADecisionAboutTheKey(t *testing.T) {
	t.Parallel()
	file := shopFile(t, "outboxes: {default: {}}")
	const line = "publish --topic orders --type order.shipped"
	for _, how := range []string{"", " --record"} {
		publishes(t, exitUsage, file, line+how, `{"order": "a"}`, "need a partition key", "--no-key")
		publishes(t, exitUsage, file, line+how+" --key=", `{"order": "a"}`, "--key is empty: specify a value")
		publishes(t, exitUsage, file, line+how+" --key {order} --no-key", `{"order": "a"}`, "cannot be combined")
		publishes(t, exitOK, file, line+how+" --no-key", `{"order": "a"}`, "1 event")
	}
}

func TestPublishStopsAtATopicThatResemblesAKnownOne(t *testing.T) {
	t.Parallel()
	file := shopFile(t, "outboxes: {default: {}}")
	const line = "publish --type order.shipped --no-key --topic "
	for _, how := range []string{"", " --record"} {
		publishes(t, exitNoRow, file, line+"ordres"+how, `{}`, "nothing was sent", `did you mean "orders"?`, "--allow-unknown-topic")
	}
	publishes(t, exitOK, file, line+"invoices --record", `{}`, "1 event")
	publishes(t, exitOK, file, line+"orders-v2 --record --allow-unknown-topic", `{}`, "1 event")
	publishes(t, exitOK, file, line+"orders-v2 --record", `{}`, "1 event") // the outbox now knows it
}

func TestVerifyDoesNotReportPublishedEventsAsOrphans(t *testing.T) {
	inBubble(t, func(r *runbook) {
		r.publish("a1")
		for name, flags := range map[string]string{"b1": "", "c1": " --id c-1"} {
			r.must(os.WriteFile(r.path("event.json"), fmt.Appendf(nil, `{"Name": %q}`, name), 0o600))
			r.run("publish --config shop.yaml --topic orders --type booked --key "+name[:1]+flags+" "+r.path("event.json"), exitOK, "published 1 event")
		}
		r.consume("a1 b1 c1")
		const verify = "verify" + shopAndBilling
		r.run(verify, exitOK, "complete")

		r.exec("shop", "DELETE FROM seambus_outbox_audit")
		r.run(verify, exitBroken, "(orphans): 1", "c-1")
	})
}

func TestPublishRefusesAnAvroTopic(t *testing.T) {
	t.Parallel()
	file := shopFile(t, "outboxes: {default: {}}\nschema_registry: {url: 'https://registry.invalid', topics: [orders]}")
	for _, line := range []string{publishShipped, publishShipped + " --record"} {
		publishes(t, exitUsage, file, line, `{"order": "a", "n": 1}`, "nothing was sent", "topic orders contains Avro")
	}
	publishes(t, exitOK, file, "publish --topic plain --type x --no-key --record", `{}`, "recorded 1 event")
}

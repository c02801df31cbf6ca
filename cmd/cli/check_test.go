package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// For every broken file of package config, the command prints what the golden file contains, and no
// secret.
func TestCheckPrintsAllProblemsOfAFile(t *testing.T) {
	t.Setenv("KAFKA_PASSWORD", "from-the-environment")
	const dir = "../../config/testdata/broken/"
	files, err := filepath.Glob(dir + "*.yaml")
	if err != nil || len(files) < 7 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".yaml")
		if name == "flags" || name == "secrets" {
			continue // these files need their own environment
		}
		t.Run(name, func(t *testing.T) {
			golden, err := os.ReadFile(dir + name + ".golden")
			if err != nil {
				t.Fatal(err)
			}
			text := strings.ReplaceAll(string(golden), "testdata/broken/", dir)
			text = strings.ReplaceAll(text, "config.WithDrivers", "cli.Main, see docs/reference/watermill.md#commands")
			var want strings.Builder
			for line := range strings.Lines(text) {
				if problem, ok := strings.CutPrefix(line, "  "); ok {
					want.WriteString("wrong  " + problem)
				} else if only, ok := strings.CutPrefix(line, "config: "+dir); ok {
					want.WriteString("wrong  " + dir + only)
				}
			}
			code, out, errOut := call(t, "check", "--config", file)
			if code != exitWrong || errOut != "" {
				t.Errorf("exit code %d, %s", code, errOut)
			}
			if !strings.HasPrefix(out, want.String()) || want.Len() == 0 {
				t.Errorf("got\n%s\nwant\n%s", out, want.String())
			}
			if strings.Contains(out, "hunter2") || strings.Contains(out, "from-the-environment") {
				t.Error("a secret is printed")
			}
		})
	}
}

func TestCheckSetsItsExitCode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	secret := file("secret", dialecttest.Postgres(t).Apart(t).DSN)
	good := file("good.yaml", "version: 1\ntransport: memory\ndatabases: {main: {url: \"sqlite://"+dir+"/x.db\"}}\noutboxes: {default: {}}\n")
	bad := file("bad.yaml", "version: 1\ntransport: memory\ndatabases: {main: {url: \"${file:"+secret+"}\"}}\noutboxes: {default: {}}\n")
	last := lastOutboxVersion(t)
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"--config", good}, exitOK, "good.yaml: no problems\n"},
		{[]string{"--config", bad}, exitWrong, "wrong  " + bad + ":4: outboxes.default: tables are at version 0, want " + last + ": run seambus migrate up"},
		{[]string{"--config", bad}, exitWrong, "bad.yaml: 1 problem\n"},
		{[]string{"--config", good, "--set", "transport=memroy"}, exitWrong, `has no driver in this program: did you mean "memory"? Otherwise pass its driver`},
		{[]string{"--config", bad, "--set", "outboxes.default.migrate=true"}, exitOK, "and will be migrated to " + last + " at startup"},
		{[]string{"--config", bad, "--offline"}, exitOK, "no problems"},
		{[]string{"--config", good, "--set", "inbox.retention=1"}, exitWrong, "--set inbox.retention: inbox.retention: \"1\" is not a duration"},
		{[]string{"--config", filepath.Join(dir, "none.yaml")}, exitUsage, "no such file"},
		{nil, exitUsage, "--config FILE is required"},
		{[]string{"--config", good, "--timeout", "0s"}, exitUsage, "--timeout is 0s"},
	} {
		code, out, errOut := call(t, append([]string{"check"}, c.args...)...)
		if code != c.code || !strings.Contains(out+errOut, c.says) {
			t.Errorf("%v: exit code %d, want %d; %s%s\nlacks %s", c.args, code, c.code, out, errOut, c.says)
		}
	}
	_, out, _ := call(t, "check", "--config", bad, "--json")
	var v verdict
	if err := json.Unmarshal([]byte(out), &v); err != nil || v.OK || len(v.Problems) != 1 || v.Problems[0].Line != 4 || len(v.Seen) != 3 { // the database, its connections and the transport
		t.Errorf("%v: %s", err, out)
	}
}

func TestDescribeShowsTheFile(t *testing.T) {
	t.Setenv("SHOP_PASSWORD", "hunter2")
	file := filepath.Join(t.TempDir(), "seambus.yaml")
	text := `version: 1
service: shop
transport: sqs://eu-west-1?fanout=sns
databases: {main: {url: "postgres://shop:${env:SHOP_PASSWORD}@db/shop"}}
outboxes: {default: {relay: false}}
inbox: {}
subscriptions: {orders/billing: {timeout: 10s, on_dead: hold}}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for flag, want := range map[string][]string{
		"": {"database main postgres://db/shop\n", "outbox default, in database main, relayed elsewhere", "queue orders_billing.fifo behind SNS topic orders.fifo",
			"handlers are known only to the program", "may have other values in the program", "10s each", "inbox transaction > timeout", "later events of the key wait"},
		"--json":    {`"queue": "queue orders_billing.fifo`, `"seambus_held"`},
		"--mermaid": {"flowchart LR\n", `o1[("outbox default<br>main")]`},
	} {
		args := []string{"describe", "--config", file}
		if flag != "" {
			args = append(args, flag)
		}
		code, out, errOut := call(t, args...)
		if code != exitOK || strings.Contains(out, "hunter2") {
			t.Errorf("%s: exit code %d, %s%s", flag, code, errOut, out)
		}
		for _, w := range want {
			if !strings.Contains(out, w) {
				t.Errorf("%s: %s\nlacks %s", flag, out, w)
			}
		}
	}
	contracts := filepath.Join(t.TempDir(), "orders.json")
	if err := os.WriteFile(contracts, []byte(`{"topic":"orders","types":{"order.placed":{"key":"{id}","schema":{"type":"object"}}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, errOut := call(t, "describe", "--config", file, "--asyncapi", "--contracts", contracts, "--publishes", "orders")
	for _, want := range []string{`"receive-orders-billing"`, `"send-orders"`, `"name": "orders_billing.fifo"`, `"name": "orders.fifo"`} {
		if code != exitOK || !strings.Contains(out, want) {
			t.Errorf("--asyncapi: exit code %d, %s%s\nlacks %s", code, errOut, out, want)
		}
	}
	if code, _, errOut := call(t, "describe", "--config", file, "--publishes", "orders"); code != exitUsage {
		t.Errorf("exit code %d, %s", code, errOut)
	}
	if code, _, errOut := call(t, "describe", "--config", file, "--json", "--mermaid"); code != exitUsage {
		t.Errorf("exit code %d, %s", code, errOut)
	}
}

func TestCheckWarnsOfAVariableThatSetsNoKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "seambus.yaml")
	if err := os.WriteFile(file, []byte("version: 1\ntransport: memory\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SEAMBUS_TIMEOUT", "3s")
	code, out, errOut := call(t, "check", "--config", file, "--offline")
	want := "warn   SEAMBUS_TIMEOUT: is not a known setting: did you mean SEAMBUS_DEFAULTS_TIMEOUT?\n" + file + ": 1 warning\n"
	if code != exitOK || out != want || errOut != "" {
		t.Errorf("exit code %d, %s, got\n%s\nwant\n%s", code, errOut, out, want)
	}
}

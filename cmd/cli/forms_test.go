package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestHelpGroupsEachCommandAndBeginsWithStatus(t *testing.T) {
	t.Parallel()
	for _, c := range newRoot().Commands() {
		if c.GroupID == "" {
			t.Errorf("%s is in no section of the help: add it to tasks", c.Name())
		}
	}
	_, out, _ := call(t, "--help")
	wantText(t, out, "\n\nMonitoring:\n  status ")
	if strings.Contains(out, "Additional Commands") {
		t.Errorf("got %s", out)
	}
}

func TestShellsCompleteNamesWithoutServersOrVariables(t *testing.T) {
	t.Parallel()
	billing := writeConfig(t, `{version: 1, service: billing, transport: "${env:NOT_SET}", databases: {main: {url: "${env:NOT_SET}"}},
subscriptions: {orders/billing: {}, "postgres://u:s3cret@db/x": {}}, watch: [prices]}`)
	mail := writeConfig(t, `{subscriptions: {users/mail: }, retired: 7}`)
	for name, c := range leafCommands() {
		for flag, want := range map[string]string{"group": "billing\nbilling-watch\nmail\n:4\n", "topic": "orders\nprices\nusers\n:4\n"} {
			if c.Flag(flag) == nil || c.Flag("config") == nil {
				continue
			}
			line := "__complete " + name + " --config " + billing + ",env=none.env --config none.yaml --config " + mail + " --" + flag + " ''"
			if code, out, errOut := call(t, words(line)...); code != exitOK || out != want || strings.Count(errOut, "\n") > 1 { // cobra names its directive
				t.Errorf("%s --%s: exit %d, %q, %q; want %q", name, flag, code, out, errOut, want)
			}
		}
	}
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		if out := printsAll(t, exitOK, []string{"completion", shell}, "__complete"); strings.Contains(out, `\u00`) {
			t.Errorf("the script for %s has escaped characters", shell)
		}
	}
}

// A command with --config either changes something, or takes several files and an id as an argument.
func TestEachReadingCommandTakesSeveralFilesAndAnID(t *testing.T) {
	t.Parallel()
	others := []string{"migrate up", "migrate print", "log remove", "log remove-topic", "relay", "drill", "publish", "tail"}
	a, b := serviceAt(t, "a", migratedURL(t)), serviceAt(t, "b", "oracle://db/b")
	for name, c := range leafCommands() {
		if c.Flag("config") == nil || c.Flag("by") != nil || slices.Contains(others, name) {
			continue
		}
		line := append(words(name), "--config", a, "--config", b)
		if strings.HasSuffix(c.Use, " NAME") {
			line = append(line, "nightly")
		}
		if c.Flag("id") != nil {
			line = append(line, "41-2")
		}
		if _, out, errOut := call(t, line...); !strings.Contains(out+errOut, "oracle") {
			t.Errorf("%s has not read the second file: add it to readers, if it changes nothing: %s%s", name, out, errOut)
		}
		if c.Flag("id") != nil {
			printsAll(t, exitUsage, append(words(name), "--config", a, ""), "the argument is empty")
			printsAll(t, exitUsage, append(words(name), "--config", a, "--id", "1", "2"), "specify only one ID")
			printsAll(t, exitUsage, append(words(name), "postgres://shop:secret@db/shop"), "SEAMBUS_DSN")
		}
	}
}

func TestSeveralFilesGiveOneAnswer(t *testing.T) {
	t.Parallel()
	empty := serviceAt(t, "mail", migratedURL(t))
	shop := serviceAt(t, "shop", migratedURL(t, `INSERT INTO seambus_outbox (event_id, topic, type) VALUES ('o1', 'orders', 'order.placed')`))
	bare := writeConfig(t, "{version: 1, transport: memory}")
	on := func(line string, files ...string) []string {
		return words(line + " --config " + strings.Join(files, " --config "))
	}
	one := printsAll(t, exitOK, on("outbox list --id o1", shop), "order.placed")
	if got := printsAll(t, exitOK, on("outbox list o1", shop, shop), ""); got != one || !strings.HasPrefix(one, "SEQ") {
		t.Errorf("for one file got %q and %q", one, got)
	}
	printsAll(t, exitOK, on("outbox list --topic orders", empty, bare, shop), "==> "+empty+" <==\nSEQ", "==> "+shop+" <==\n"+one)
	printsAll(t, exitOK, on("trace --id o1", empty, shop), "order.placed")

	var results []struct {
		Config string
		Result outboxRow
	}
	succeeds(t, json.Unmarshal([]byte(printsAll(t, exitOK, on("outbox show o1", empty, shop, bare), "o1")), &results))
	if len(results) != 1 || results[0].Config != shop || results[0].Result.ID != "o1" {
		t.Errorf("got %+v", results)
	}
	printsAll(t, exitNoRow, on("outbox show o2", bare, empty, shop), shop+": ", "no such row")
	printsAll(t, exitUsage, on("outbox list", bare, writeConfig(t, "{version: 1, transport: memory}")), "has no outboxes")
	printsAll(t, exitUsage, on("outbox show o1", "none.yaml", shop), "order.placed", "none.yaml: no such file")
	printsAll(t, exitUsage, on("outbox list --after 1", empty, shop), "--after requires a single --config")
}

func TestAuditListsOnlyWhatIsSelected(t *testing.T) {
	t.Parallel()
	file := " --config " + serviceAt(t, "shop", migratedURL(t))
	for _, group := range []string{"mail", "search"} {
		printsAll(t, exitOK, words("inbox pause --force --topic orders --by ann --why x --group "+group+file), "is paused")
	}
	if out := printsAll(t, exitOK, words("deadletter audit --limit 1 --group search"+file), "search"); strings.Contains(out, "mail") {
		t.Errorf("got %s", out)
	}
}

func TestMigratePrintNeedsNoVariablesOfServers(t *testing.T) {
	t.Parallel()
	file := func(url, rest string) []string {
		return []string{"migrate", "print", "--config", writeConfig(t, `{version: 1, outboxes: {default: {prefix: shop_}}, inbox: {}, databases: {main: {url: "`+url+`"}}, `+rest+`}`)}
	}
	const memory = "transport: memory"
	want := printsAll(t, exitOK, file("postgres://db/shop", memory), "CREATE TABLE shop_outbox")
	for _, line := range [][]string{
		file("postgres://u:${env:NOT_SET}@${env:NOT_SET}/shop", memory),
		file("postgres://u:${file:/no/such/file}@db/shop", `transport: "kafka://${env:NOT_SET}"`),
		file("postgres://db/shop", `transport: "${env:NOT_SET}"`),
		file("postgres://db/shop", memory+`, encryption: {orders: {keys: "${env:NOT_SET}"}}`),
		append(file("${env:NOT_SET}", memory), "--dialect", "postgres"),
	} {
		if code, out, errOut := call(t, line...); code != exitOK || out != want {
			t.Errorf("%v: exit %d, %s", line, code, errOut)
		}
	}
	printsAll(t, exitOK, file("mysql://u:${env:NOT_SET}@db/shop", "transport: sql://main"), "seambus_log_groups")
	printsAll(t, exitOK, file("sqlite://${env:NOT_SET}", memory), "shop_outbox")
	printsAll(t, exitUsage, file("${env:NOT_SET}", memory), "add --dialect")
	printsAll(t, exitUsage, append(file("postgres://db/shop", memory), "--dialect", "mysql"), "omit the flag")
	printsAll(t, exitUsage, file("postgres://db/shop", `transport: "sql://main?table_prefix=${env:NOT_SET}"`), "invalid usage")
}

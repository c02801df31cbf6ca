package cli

import "testing"

// These commands read the text of a file whose references have no values.
func TestCommandsWithoutVariablesReadFilesAsToolsWriteThem(t *testing.T) {
	t.Parallel()
	file := writeConfig(t, `---
# Source: empty.yaml
---
version: 1
service: shop
transport: memory
databases:
  <<:
    first: &db {url: "postgres://app:${env:NOT_SET}@db/shop", max_open: }
  main: *db
inbox: {database: main, retention: }
watch: prices, rates
subscriptions: {<<: {orders/billing: }}
---
`)
	printsAll(t, exitOK, []string{"migrate", "print", "--config", file}, "seambus_inbox")
	if _, out, _ := call(t, "__complete", "trace", "--config", file, "--topic", ""); out != "orders\nprices\nrates\n:4\n" {
		t.Errorf("the topics are %q", out)
	}
}

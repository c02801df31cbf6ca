package config_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/configtest"
)

const plainFile = "version: 1\ntransport: memory\ndatabases: {main: {url: 'sqlite://a.db'}}\n"

// valuesOf returns all values of a file as text, or its error.
func valuesOf(t *testing.T, text string, env ...string) string {
	t.Helper()
	c, err := configtest.Parse(t, text, config.WithEnvironment(env))
	if err != nil {
		return err.Error()
	}
	values, err := json.Marshal(c)
	noError(t, err)
	return string(values)
}

func TestFilesAsToolsWriteThemMeanTheSameAsPlainOnes(t *testing.T) {
	t.Parallel()
	for written, plain := range map[string]string{
		"---\n":                      "",
		"---\n# Source: x\n---\n...": "",
		"subscriptions: {a/b: &x {timeout: 5s}, a/c: *x}":                                        "subscriptions: {a/b: {timeout: 5s}, a/c: {timeout: 5s}}",
		"defaults: &x {timeout: 5s, batch_size: 2}\nsubscriptions: {a/b: {timeout: 1s, <<: *x}}": "defaults: {timeout: 5s, batch_size: 2}\nsubscriptions: {a/b: {timeout: 1s, batch_size: 2}}",
		"defaults: {<<: [{timeout: 1s}, {timeout: 2s, <<: {batch_size: 2}}]}":                    "defaults: {timeout: 1s, batch_size: 2}",
		"defaults: {<<: {timeout: 1s}, timeout: }":                                               "",
		"outboxes: {<<: {1: {batch: 5}, null: {prefix: n_}}, 1: {batch: 6}}":                     "outboxes: {'1': {batch: 6}, 'null': {prefix: n_}}",
		"outboxes: {a: }\nschedules:\n  a:\n    cron: &daily 0 3 * * *\n  b:\n    cron: *daily":  "outboxes: {a: {}}\nschedules: {a: {cron: '0 3 * * *'}, b: {cron: '0 3 * * *'}}",
		"service:\nwatch: ~\ndrain_timeout: null\nbaggage:\ndefaults:":                           "",
		"inbox:\nsubscriptions:\n  a/b:\n  a/c:\n    retry:":                                     "inbox: {}\nsubscriptions: {a/b: {}, a/c: {retry: {}}}",
		"inbox: True\nbaggage: TRUE\nrequire_broker: yes\ndefaults: {keep_stale: off}":           "inbox: {}\nbaggage: true\nrequire_broker: true\ndefaults: {keep_stale: false}",
		"defaults: {concurrency: 1e+06, batch_size: 1_000, rate_limit: 1_000.5}":                 "defaults: {concurrency: 1000000, batch_size: 1000, rate_limit: 1000.5}",
		"defaults: {concurrency: 0755, batch_size: '5', rate_limit: 010}":                        "defaults: {concurrency: 755, batch_size: 5, rate_limit: 10}",
		"unread: [0755, no, on, 1.10, 1_000, 2027-01-05, 1e6, True]":                             `unread: ["0755", "no", "on", "1.10", "1_000", "2027-01-05", "1e6", "True"]`,
	} {
		got, want := valuesOf(t, "---\n# Source: empty.yaml\n---\n"+plainFile+written), valuesOf(t, plainFile+plain)
		if got != want || strings.HasPrefix(want, "config:") {
			t.Errorf("%s:\ngot  %s\nwant %s", written, got, want)
		}
	}
}

func TestVariableChangesOnlyOneUseOfAnAnchor(t *testing.T) {
	t.Parallel()
	got := valuesOf(t, plainFile+"subscriptions: {a/b: &x {retry: {max_attempts: 2}}, a/c: *x, a/d: {<<: *x}}", "SEAMBUS_SUBSCRIPTIONS_A_B_RETRY_MAX_ATTEMPTS=3")
	want := valuesOf(t, plainFile+"subscriptions: {a/b: {retry: {max_attempts: 3}}, a/c: {retry: {max_attempts: 2}}, a/d: {retry: {max_attempts: 2}}}")
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestMistakesInOrdinaryYAMLHaveTheirLineKeyValueAndRemedy(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		"defaults: &x\n  timeout: soon\nsubscriptions: {a/b: {<<: *x}}": `:5: subscriptions.a/b.timeout: "soon" is not a duration: write`,
		"defaults: {concurrency: 1.5}":                                  `:4: defaults.concurrency: "1.5" is not a whole number: write`,
		"defaults: {concurrency: 1e+30}":                                `:4: defaults.concurrency: "1e+30" is not a whole number: write`,
		"defaults: {rate_limit: .inf}":                                  `:4: defaults.rate_limit: ".inf" is not a number: write`,
		"defaults: {retry: false}":                                      `:4: defaults.retry: "false" is a single value: write its settings below it`,
		"inbox: false":                                                  `:4: inbox: "false" is a single value: write its settings below it, or none`,
		"baggage: ${env:NULL}":                                          `:4: baggage: "${env:NULL}" is not a boolean: write true or false`,
		"baggage: ${env:COMMENT}":                                       `:4: baggage: "${env:COMMENT}" is not a boolean: write true or false`,
		"encryption: {orders: {keys: }}":                                ":4: encryption.orders.keys: has no value: write one",
		"encryption: {orders: }":                                        ":4: encryption.orders.keys: is missing: add it",
		"unread:\n- a\n-":                                               ":6: unread.1: has no value: write one, or remove the item",
		"servise:":                                                      `:4: servise: is unknown: did you mean "service"?`,
		"---\n---\nservice: a":                                          ":5: a second document begins",
	} {
		configtest.WantAll(t, valuesOf(t, plainFile+written, "NULL=null", "COMMENT=true # on"), "seambus.yaml"+want)
	}
}

func TestBrokenTextAfterTheDocumentGetsAWarning(t *testing.T) {
	t.Parallel()
	c, err := configtest.Parse(t, plainFile+"---\na: b: c\n")
	noError(t, err)
	configtest.WantAll(t, fmt.Sprint(c.Warnings()), "seambus.yaml:5: the text after the first document is not read")
}

func TestAliasesCountTowardsTheLimits(t *testing.T) {
	t.Parallel()
	doubling := "a0: &a0 [x]\n"
	for i := range 100 {
		doubling += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	copies := func(n int) string {
		return "a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a, ", n-1) + "]"
	}
	for i, c := range []struct {
		text    string
		refused bool
	}{{doubling, true}, {"a: &a [*a]", true}, {"a: &a {<<: *a}", true}, {copies(11), true}, {copies(10), false}} {
		got := valuesOf(t, plainFile+c.text)
		if strings.Contains(got, "is too large: the limit is 50000 keys and values and 1 MiB") != c.refused {
			t.Errorf("file %d: %.200s", i, got)
		}
	}
}

func TestReferenceMayBeginAURLOrNameTheTransport(t *testing.T) {
	t.Parallel()
	env := []string{"URL=postgres://app:a%2Fb@db/shop", "SERVER=postgres://app:a%2Fb@db", "TLS=postgres://db/shop?sslmode=require", "SCHEME=postgres", "P=a/b", "NAME=old"}
	for written, want := range map[string]string{
		"${env:URL}?application_name=x":        "postgres://app:a%2Fb@db/shop?application_name=x",
		"${env:SERVER}/shop":                   "postgres://app:a%2Fb@db/shop",
		"${env:SCHEME}://app:${env:P}@db/shop": "postgres://app:a%2Fb@db/shop",
		"${env:TLS}&password=${env:P}":         "postgres://db/shop?sslmode=require&password=a%2Fb",
		"${env:TLS}?application_name=x":        "write & instead",
		"${env:TLS}&password=plain":            "contains a password in plain text",
		"${env:URL}?password=plain":            "contains a password in plain text",
		"${env:SCHEME}://app:plain@db/shop":    "contains a password in plain text",
	} {
		c, err := configtest.Parse(t, "version: 1\ntransport: ${env:NAME}\ntransports: {old: memory}\ndatabases:\n  main:\n    url: "+written, config.WithEnvironment(env))
		got := fmt.Sprint(err)
		if err == nil && c.Route("").Transport == "old" && c.Transport.Name == "memory" {
			got = config.DataSource(c.Databases["main"].URL)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", written, got, want)
		}
	}
}

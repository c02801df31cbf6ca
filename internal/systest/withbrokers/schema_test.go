package withbrokers_test

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/private"
)

func TestSchemaIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	got, err := private.Of((*config.Stack)(nil)).Schema(allDrivers()...)
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(configDir + "seambus.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("run make generate:\n%s", diff)
	}
}

// docs/tables/configuration.md must list every key.
func TestEveryKeyIsDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/tables/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	walk(t, schema(t), "", func(key string, part map[string]any) {
		n++
		if text, _ := part["description"].(string); text == "" {
			t.Errorf("%s has no doc tag", key)
		}
		if !regexp.MustCompile("(?m)^- (`[^`]+`, )*`" + regexp.QuoteMeta(key) + "`[,:] ").Match(page) {
			t.Errorf("docs/tables/configuration.md lacks %s: run make generate", key)
		}
	})
	if n < 90 {
		t.Errorf("only %d keys were looked at", n)
	}
}

// The schema must accept the same values as Load.
func TestSchemasPatternsAgreeWithLoad(t *testing.T) {
	t.Parallel()
	retention := part(t, "outboxes.*.retention")
	pattern := regexp.MustCompile(retention["pattern"].(string))
	for _, text := range []string{"1h", "7d", "1d12h", "1m30s", "0.5s", "250ms", "${env:KEEP}", "24", "1 h", "soon", "h", "1y", "-"} {
		_, err := parse(t, "version: 1\ntransport: memory\ndatabases: {a: {url: \"sqlite://a.db\"}}\noutboxes: {default: {retention: \""+text+"\"}}\n",
			config.WithEnvironment([]string{"KEEP=1h"}))
		if got := pattern.MatchString(text); got != (err == nil) {
			t.Errorf("%q: the schema says %v, Load says %v", text, got, err)
		}
	}
	size := regexp.MustCompile(part(t, "transport.kafka.max_message_bytes")["pattern"].(string))
	for _, text := range []string{"1MiB", "900KB", "5000B", "1000000", "1 MB", "1mb", "MB"} {
		_, err := parse(t, "version: 1\ntransport: {kafka: {brokers: [a:1], max_message_bytes: \""+text+"\"}}\n")
		if got := size.MatchString(text); got != (err == nil) {
			t.Errorf("%q: the schema says %v, Load says %v", text, got, err)
		}
	}
}

func schema(t *testing.T) map[string]any {
	t.Helper()
	text, err := private.Of((*config.Stack)(nil)).Schema(drivers()...)
	if err != nil {
		t.Fatal(err)
	}
	var root map[string]any
	if err := json.Unmarshal(text, &root); err != nil {
		t.Fatal(err)
	}
	return root
}

func part(t *testing.T, key string) map[string]any {
	t.Helper()
	var found map[string]any
	walk(t, schema(t), "", func(k string, p map[string]any) {
		if k == key {
			found = p
		}
	})
	if found == nil {
		t.Fatalf("the schema has no %s", key)
	}
	return found
}

// walk calls fn for every key below a part of a JSON Schema.
func walk(t *testing.T, p map[string]any, prefix string, fn func(string, map[string]any)) {
	t.Helper()
	if properties, ok := p["properties"].(map[string]any); ok {
		for name, child := range properties {
			part := child.(map[string]any)
			if part["description"] != nil || !strings.HasPrefix(prefix, "transport.") || strings.Count(prefix, ".") > 1 {
				fn(prefix+name, part)
			}
			walk(t, part, prefix+name+".", fn)
		}
	}
	if each, ok := p["additionalProperties"].(map[string]any); ok {
		walk(t, each, prefix+"*.", fn)
	}
	if choices, ok := p["anyOf"].([]any); ok {
		for _, c := range choices {
			walk(t, c.(map[string]any), prefix, fn)
		}
	}
}

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestContractDiff(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name, property string) string {
		path := filepath.Join(dir, name)
		text := `{"topic":"orders","types":{"order.placed":{"key":"{id}","schema":{"type":"object","properties":{` + property + `}}}}}`
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	one, more := file("one.json", `"id":{"type":"string"}`), file("more.json", `"id":{"type":"string"},"note":{"type":"string"}`)
	for _, tc := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{one, one}, exitOK, "no changes"},
		{[]string{one, more}, exitOK, "harmless: orders order.placed note: optional field added"},
		{[]string{more, one}, exitBroken, "BREAKS: orders order.placed note: field removed"},
		{[]string{"--json", more, one}, exitBroken, `"first": "never"`},
		{[]string{one}, exitUsage, "accepts 2 arg(s)"},
		{[]string{one, filepath.Join(dir, "none.json")}, exitFailed, "none.json"},
		{[]string{t.TempDir(), one}, exitFailed, "has no files that end in .json"},
	} {
		var out strings.Builder
		code := run(t.Context(), append([]string{"contract", "diff"}, tc.args...), &out, &out)
		if code != tc.code || !strings.Contains(out.String(), tc.want) {
			t.Errorf("%v: exit %d, want %d:\n%s", tc.args, code, tc.code, &out)
		}
	}
}

package cli

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestOnlyAJSONPayloadIsShownAsJSON(t *testing.T) {
	t.Parallel()
	for payload, want := range map[string]string{
		"{\n\"city\": \"Köln\", \"n\": 12345678901234567890}": "{\n\"city\": \"Köln\", \"n\": 12345678901234567890}",

		"\"a\u202eb\u009b\"": `"a\u202eb\u009b"`,
		"\"\xff\"":           "",
		"1],[2":              "",
		"":                   "",

		strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000): "",
	} {
		if got := string(readableJSON([]byte(payload))); got != want {
			t.Errorf("%.40q: got %.60q, want %q", payload, got, want)
		}
	}
}

func TestShowPrintsAPayloadInBothForms(t *testing.T) {
	t.Parallel()
	r := &runbook{T: t, dir: t.TempDir()}
	c := fateCase{tables: publishedRow + deadLetterRow + `UPDATE seambus_outbox SET payload = x'7b7d'`}
	c.prepare(r, dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog), "orders", "billing")
	for _, command := range []string{"deadletter", "outbox"} {
		r.run(command+" show --id e --payload --config shop.yaml", exitOK, `"payload": "e30="`, `"payload_json": {}`)
	}
}

package swap

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/broker"
)

func TestEachAdviceToAddFromAlsoNamesARestoredBackup(t *testing.T) {
	t.Parallel()
	there := broker.Route{Transport: "nats", From: "sql"}
	for name, err := range map[string]error{
		"before the move":       (&Progress{Route: broker.Route{Transport: "nats"}}).Lacks("sql"),
		"before the move back":  (&Progress{Route: there, Dropped: true}).Lacks("sql"),
		"during the move":       (&Progress{Route: there}).Lacks("nats"),
		"before any route":      (&Progress{Since: 1}).Misses(Change{"nats", "sql", 2, true}),
		"the outbox's database": Plan{Route: broker.Route{Transport: "nats"}}.next(broker.Route{Transport: "sql"}, true).refusal,
	} {
		g := &Group{Log: slog.New(slog.DiscardHandler)}
		g.report(err)
		if text := fmt.Sprint(g.Waits()); !strings.Contains(text, "restored from a backup") || !strings.HasSuffix(text, "force: true") {
			t.Errorf("%s: %s", name, text)
		}
	}
}

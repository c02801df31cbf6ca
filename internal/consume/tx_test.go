package consume_test

import (
	"testing"

	"github.com/seambus/seambus/internal/consume"
)

func TestHooksFireOnceAndInOrder(t *testing.T) {
	t.Parallel()
	if consume.AfterCommit(t.Context(), func() { t.Error("called without an owner") }) {
		t.Error("After without an owner = true")
	}
	hooks := new(consume.Transaction)
	ctx := consume.WithTransaction(t.Context(), hooks)
	got := ""
	for _, s := range []string{"a", "b"} {
		if !consume.AfterCommit(ctx, func() { got += s }) {
			t.Error("After = false")
		}
	}
	hooks.Committed()
	hooks.Committed()
	if got != "ab" {
		t.Errorf("fired %q", got)
	}
}

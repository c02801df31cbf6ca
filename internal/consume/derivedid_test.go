package consume_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/metadata"
)

func TestDerivedIDIsStableAndFitsItsColumn(t *testing.T) {
	t.Parallel()
	if got, want := consume.DerivedID("500", "7", 42), "500#key13401364962837033090"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, id := range []string{"500", "a#key1", strings.Repeat("ü", 127)} {
		derived := consume.DerivedID(id, "7", 42)
		first, last := consume.DerivedIDs(id)
		if len(derived) > metadata.MaxIDBytes || derived < first || derived > last || !consume.IsDerivedID(derived, id) {
			t.Errorf("%q is derived from %q", derived, id)
		}
		if consume.IsDerivedID(id, id) || consume.IsDerivedID(derived, "50") || consume.OriginalID(id) != id {
			t.Errorf("%q or %q is taken for another ID", id, derived)
		}
	}
}

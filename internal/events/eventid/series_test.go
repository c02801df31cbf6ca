package eventid_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/seambus/seambus/internal/events/eventid"
)

// Stored sagas have given this id, and have this count.
func TestIDsStayThoseOfTheLastRelease(t *testing.T) {
	t.Parallel()
	cause := fmt.Sprintf(`"orders" "shop" "1" "placed" %x`, sha256.Sum256([]byte("{}")))
	s := eventid.Series{Seed: eventid.Seed("checkout", "7", cause)}
	if got, want := s.Next([]byte("digest")).String(), "9c599653-3cbd-8250-9547-42f08416e0ce"; got != want || s.Counts["ZGlnZXN0"] != 1 {
		t.Errorf("got %s and the counts %v, want %s", got, s.Counts, want)
	}
}

func TestDigestStaysTheSameInLaterReleases(t *testing.T) {
	t.Parallel()
	want := sha256.Sum256([]byte(`"orders" "placed" "7"`))
	if got := eventid.Digest("orders", "placed", "7"); !bytes.Equal(got, want[:]) {
		t.Errorf("got %x, want %x", got, want)
	}
}

func TestCauseAndReuseStayTheSameInLaterReleases(t *testing.T) {
	t.Parallel()
	got := eventid.Cause("orders", "shop", "1", "placed", "7", []byte("{}")) + " " + eventid.Reuse([]byte("{}"))
	if want := `"orders" "shop" "1" "placed" "7" 44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a reused/RBNvo1WzZ4oRRq0W9-hk`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOnlyTheTimeOfAGeneratedIDIsInherited(t *testing.T) {
	t.Parallel()
	id := eventid.Hash([]byte("a"))
	first := eventid.WithTimeOf("01a2b214-150c-7e25-81ec-a538f3c9aaee", id)
	second := eventid.WithTimeOf(first.String(), eventid.Hash([]byte("b")))
	if got := second.String(); got[:19] != "01a2b214-150c-7fff-" || !eventid.HasTimeOfCause(second) || first == second {
		t.Errorf("a chain has the ids %s and %s", first, second)
	}
	for _, cause := range []string{"request-1", id.String()} {
		if got := eventid.WithTimeOf(cause, id); got != id || eventid.HasTimeOfCause(got) {
			t.Errorf("the cause %s gives %s, want %s", cause, got, id)
		}
	}
}

package inboxstore

import (
	"strings"
	"testing"
)

func TestAMarkedSourceIsRecognized(t *testing.T) {
	t.Parallel()
	for _, letter := range []string{"a", "\U0001F600"} {
		for size := 4; size <= sourceBytes; size += 4 {
			source := strings.Repeat(letter, size/len(letter))
			stored := sourceFor(source, "orders")
			if len(stored) > sourceBytes || !sameSource(stored, source) || sameSource(stored, "b"+source) {
				t.Errorf("%d bytes of %q are stored as %q", size, letter, stored)
			}
		}
	}
	if sameSource(sourceFor("shop", "orders"), "shop2") {
		t.Error("a short source is taken for the beginning of another one")
	}
}

func TestASecondIDIsRecognized(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"a1", "a#1", strings.Repeat("a", 255)} {
		second := SecondID(id, "shop")
		if !IsSecondID(second, id) || IsSecondID(id, id) || IsSecondID(second, "a") {
			t.Errorf("%q has the second id %q", id, second)
		}
	}
}

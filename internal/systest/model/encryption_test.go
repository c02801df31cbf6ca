package model

import "testing"

func TestReadableContentIsAViolation(t *testing.T) {
	h := good()
	h.Plaintext = []string{"the broker"}
	if found := Check(h); len(found) != 1 || found[0].Detail != "in the broker" {
		t.Error(found)
	}
}

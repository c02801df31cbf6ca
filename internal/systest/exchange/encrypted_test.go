package exchange_test

import (
	"context"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

type zeroKey struct{}

func (zeroKey) Current(context.Context) (string, error)     { return "zero", nil }
func (zeroKey) Key(context.Context, string) ([]byte, error) { return make([]byte, 32), nil }

func TestReleasedConsumersRefuseCiphertext(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	plain, err := event.NewTopic("orders", orderPlacedV1{}).Encode(t.Context(), orderPlacedV1{"7", 5})
	if err != nil {
		t.Fatal(err)
	}
	encrypted, err := plain.Encrypt(t.Context(), zeroKey{})
	if err != nil {
		t.Fatal(err)
	}
	asJSON := *encrypted
	asJSON.ContentType = "application/json" // as a decoder may set it
	input, err := json.Marshal([]*event.Envelope{plain, encrypted, &asJSON})
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range []string{firstRelease, secondRelease} { // the releases without encryption
		out, err := exec.CommandContext(t.Context(), buildRelease(t, release, "decode"), string(input)).CombinedOutput()
		if got := strings.Join(strings.Fields(string(out)), " "); err != nil || got != "{7} contract contract" {
			t.Errorf("%s printed %q: %v", release, got, err)
		}
	}
}

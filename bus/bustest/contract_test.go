package bustest_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
)

type paid struct {
	Order  string `json:"order"`
	Amount int64  `json:"amount"`
}

func (paid) EventType() string      { return "order.paid" }
func (e paid) PartitionKey() string { return e.Order }

type paidLater struct {
	paid
	Method string `json:"method,omitempty"`
}

type paidOtherwise struct {
	Order string `json:"order"`
	Total int64  `json:"total"`
}

func (paidOtherwise) EventType() string      { return "order.paid" }
func (e paidOtherwise) PartitionKey() string { return e.Order }

func TestContractGate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "contracts")
	check := func(update string, example event.Event) string {
		t.Setenv(bustest.UpdateContracts, update)
		var tb fakeTB
		return tb.run(func() { bustest.Contract(&tb, dir, event.NewTopic("payments", example)) })
	}
	wantSaid(t, check("0", paid{}), `has no contract for topic "payments"`, "SEAMBUS_UPDATE_CONTRACTS=1")
	wantSaid(t, check("1", paid{}))
	wantSaid(t, check("0", paid{}))
	wantSaid(t, check("0", paidLater{}), "out of date")
	wantSaid(t, check("1", paidLater{}))
	wantSaid(t, check("0", paidLater{}))

	file := filepath.Join(dir, "payments.json")
	before, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, update := range []string{"0", "1"} {
		wantSaid(t, check(update, paidOtherwise{}), `payments order.paid amount: field removed, perhaps renamed to "total"`, "Send both fields")
	}
	if after, err := os.ReadFile(file); err != nil || string(after) != string(before) {
		t.Errorf("a break was written: %v", err)
	}
	t.Run("an empty directory", func(t *testing.T) {
		t.Setenv(bustest.UpdateContracts, "0")
		var tb fakeTB
		wantSaid(t, tb.run(func() { bustest.Contract(&tb, t.TempDir(), event.NewTopic("payments", paid{})) }), `has no contract for topic "payments"`)
	})
	t.Run("two topics of one name", func(t *testing.T) {
		var tb fakeTB
		wantSaid(t, tb.run(func() {
			bustest.Contract(&tb, dir, event.NewTopic("payments", paidOtherwise{}), event.NewTopic("payments", paid{}))
		}), `two topics are named "payments"`)
	})
	t.Run("a topic that is gone", func(t *testing.T) {
		var tb fakeTB
		said := tb.run(func() { bustest.Contract(&tb, dir) })
		if !strings.Contains(said, "payments: topic removed") {
			t.Error(said)
		}
	})
}

package bustest_test

import (
	"math/big"
	"os"
	"slices"
	"testing"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/ops/contract"
)

type (
	floor   uint8
	Courier struct{ Name string }
	// The schemas of these fields differ between the formats.
	carried[T any] struct {
		*Courier
		Stops   []floor
		Parcels map[floor]T
		Price   *big.Int
	}
)

func (floor) Enum() []any                  { return []any{floor(0)} }
func (floor) MarshalText() ([]byte, error) { return []byte("ground"), nil }
func (*floor) UnmarshalText([]byte) error  { return nil }
func (carried[T]) EventType() string       { return "carried" }
func (carried[T]) PartitionKey() string    { return "" }

// The file has the first format.
func TestContractInTheFirstFormatShowsOnlyRealBreaks(t *testing.T) {
	t.Parallel()
	const recorded = "testdata/first-format"
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	must(os.CopyFS(dir, os.DirFS(recorded)))
	bustest.Contract(t, dir, event.NewTopic("parcels", carried[int]{}))
	before, err := contract.ReadFiles(recorded)
	must(err)
	for breaks, e := range map[bool]event.Event{false: carried[int]{}, true: carried[string]{}} {
		c, err := contract.Of(event.NewTopic("parcels", e))
		must(err)
		must(c.Save(dir))
		after, err := contract.ReadFiles(dir)
		must(err)
		for _, changes := range [][]contract.Change{contract.CompareAll(before, after), contract.CompareAll(after, before)} {
			if slices.ContainsFunc(changes, contract.Change.Breaks) != breaks || changes[0].Text != "not fully checked" {
				t.Errorf("%T: %v", e, changes)
			}
		}
	}
}

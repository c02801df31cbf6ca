package recent_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/recent"
	"github.com/seambus/seambus/internal/testkit/await"
)

func has(t *testing.T, m *recent.Map[int, string], want map[int]string) {
	t.Helper()
	for k := range 10 {
		got, ok := "", false
		if v := m.Get(k); v != nil {
			got, ok = *v, true
		}
		if value, known := want[k]; got != value || ok != known {
			t.Errorf("%d is %q (%t), want %q (%t)", k, got, ok, value, known)
		}
	}
}

func TestMapForgetsTheOldestEntriesBeyondItsNumber(t *testing.T) {
	t.Parallel()
	m := recent.New[int, string](0, 2)
	m.Put(1, "a")
	m.Put(2, "b")
	m.Put(1, "again")
	m.Put(3, "c")
	has(t, m, map[int]string{1: "again", 3: "c"})
	m.Delete(3)
	m.Put(4, "d")
	has(t, m, map[int]string{1: "again", 4: "d"})
}

func TestMapForgetsEntriesWhoseTimeIsOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := recent.New[int, string](time.Minute, 0)
		m.Put(1, "a")
		await.Virtual(time.Minute - 1)
		m.Put(2, "b")
		has(t, m, map[int]string{1: "a", 2: "b"})
		await.Virtual(1)
		has(t, m, map[int]string{2: "b"})
	})
}

// Most keys are deleted soon, and none of them may keep memory.
func TestMapKeepsNoMemoryForDeletedEntries(t *testing.T) {
	t.Parallel()
	m := recent.New[int, string](0, 0)
	m.Put(-1, "the oldest one stays")
	for k := range 100 {
		m.Put(k, "x")
		m.Delete(k)
		if n := m.Kept(); n > 4 {
			t.Fatalf("%d entries are kept, and one was not deleted", n)
		}
	}
}

// The test compares a Map with a slice of its keys, oldest first.
func TestMapKeepsTheNewestKeys(t *testing.T) {
	t.Parallel()
	const most = 5
	m := recent.New[int, int](0, most)
	var want []int
	random := rand.New(rand.NewPCG(1, 2))
	for step := range 5000 {
		k := random.IntN(10)
		want = slices.DeleteFunc(want, func(old int) bool { return old == k })
		if random.IntN(3) == 0 {
			m.Delete(k)
		} else {
			m.Put(k, 100*k)
			want = append(want, k)
			want = want[max(0, len(want)-most):]
		}
		for k := range 10 {
			if got := m.Get(k); (got != nil) != slices.Contains(want, k) || got != nil && *got != 100*k {
				t.Fatalf("step %d: Get(%d) is %v, the map must have %v", step, k, got, want)
			}
		}
	}
}

package together_test

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestEightCallsRunAtOnceAndResultsKeepTheirOrder(t *testing.T) {
	for n, want := range map[int]time.Duration{0: 0, 8: time.Second, 9: 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			items, began := []int{9, 8, 7, 6, 5, 4, 3, 2, 1}[:n], time.Now()
			got := together.Each(items, func(item int) int {
				await.Work(time.Second)
				return item
			})
			if took := time.Since(began); !slices.Equal(got, items) || took != want {
				t.Errorf("got %v after %v, want %v after %v", got, took, items, want)
			}
		})
	}
}

func TestTextsAreReportedInOrderAndOnce(t *testing.T) {
	var texts together.Texts
	together.Each([]int{3, 1, 2, 1}, func(n int) error {
		texts.Add(strconv.Itoa(n))
		return nil
	})
	texts.Report(nil)
	var got []string
	texts.Report(func(text string) { got = append(got, text) })
	if !slices.Equal(got, []string{"1", "2", "3"}) {
		t.Errorf("got %q", got)
	}
}

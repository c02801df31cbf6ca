package readahead_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/internal/flow/readahead"
)

func TestPayloadPoolAlwaysAdmitsOnePayloadOfEachSubscription(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := readahead.NewPayloadPool(10)
		a, b := pool.Open(), pool.Open()
		var admitted []int
		acquire := func(account *readahead.PayloadAccount, size int) {
			go func() {
				if account.Acquire(t.Context(), size) == nil {
					admitted = append(admitted, size)
				}
			}()
			synctest.Wait()
		}
		acquire(a, 4)
		acquire(a, 5)
		acquire(a, 30)
		acquire(a, 1) // it fits, but would starve the larger one
		acquire(b, 20)
		a.Release(4)
		a.Release(5)
		if synctest.Wait(); !slices.Equal(admitted, []int{4, 5, 20, 30}) {
			t.Errorf("admitted %v", admitted)
		}
	})
}

package coalesce_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/internal/flow/coalesce"
)

func TestRequestsDuringACallShareTheNextOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls [][]int
		proceed := make(chan struct{})
		g := &coalesce.Group[int, int]{MaxKeys: 3, Call: func(_ context.Context, keys []int) (results []coalesce.Result[int]) {
			calls = append(calls, keys)
			<-proceed
			for _, k := range keys {
				results = append(results, coalesce.Result[int]{Value: -k})
			}
			return results
		}}
		const withdrawn = 9
		canceled, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		for _, k := range []int{1, withdrawn, 2, 2, 3, 4, 5} {
			wg.Go(func() {
				ctx := t.Context()
				if k == 1 || k == withdrawn {
					ctx = canceled
				}
				if v, err := g.Do(ctx, k); errors.Is(err, context.Canceled) != (k == withdrawn) || err == nil && v != -k {
					t.Errorf("key %d: got %d, %v", k, v, err)
				}
			})
			synctest.Wait()
		}
		cancel()
		synctest.Wait()
		close(proceed)
		wg.Wait()
		if got, want := fmt.Sprint(calls), "[[1] [2 3 4] [2 5]]"; got != want {
			t.Errorf("the calls are %s, want %s", got, want)
		}
	})
}

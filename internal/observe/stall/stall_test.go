package stall_test

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestOnlyLastingFailuresAreAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w stall.Watch
		fail := func(seconds int) {
			for range seconds {
				w.Failed(time.Now(), io.EOF)
				await.Virtual(time.Second)
			}
		}
		for _, step := range []struct {
			name string
			do   func()
			want error
		}{
			{"29 s of failures", func() { fail(30) }, nil},
			{"30 s of failures", func() { fail(1) }, io.EOF},
			{"a success", w.Worked, nil},
			{"one failure", func() { fail(1); await.Virtual(stall.After) }, nil},
			{"another failure", func() { fail(1) }, stall.ErrStalled},
			{"a minute without tries", func() { await.Virtual(time.Minute) }, nil},
			{"a new failure", func() { fail(1) }, nil},
		} {
			if step.do(); !errors.Is(w.Err(), step.want) {
				t.Errorf("after %s: %v, want %v", step.name, w.Err(), step.want)
			}
		}
	})
}

func TestLongTriesThatFailAreShownWithoutAGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const try = 90 * time.Second
		var w stall.Watch
		began := time.Now()
		await.Virtual(try)
		w.Failed(began, errors.New("too slow"))
		await.Virtual(try)
		if w.Err() == nil {
			t.Error("the stall is forgotten before the next try ends")
		}
		await.Virtual(2 * try)
		if err := w.Err(); err != nil {
			t.Errorf("without further tries: %v", err)
		}
	})
}

package kafka

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestTokenIsRenewedAtHalfOfItsLife(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var offered string
		cache := newTokenCache(func(context.Context) (token, error) {
			switch offered {
			case "":
				return token{}, errors.New("down")
			case "without expiry":
				return token{text: offered}, nil
			}
			return token{offered, time.Now().Add(time.Hour)}, nil
		})
		for i, step := range []struct {
			minutes       int
			offered, want string
		}{{0, "a", "a"}, {29, "b", "a"}, {2, "b", "b"}, {59, "", "b"}, {2, "", ""}, {0, "without expiry", "without expiry"}, {0, "c", "c"}} {
			<-time.After(time.Duration(step.minutes) * time.Minute)
			offered = step.offered
			if got, err := cache.get(t.Context()); got != step.want || (err != nil) != (got == "") {
				t.Errorf("step %d: got %q, %v, want %q", i, got, err, step.want)
			}
		}
	})
}

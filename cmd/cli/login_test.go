package cli

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/internal/testkit/await"
)

// visitor is a client of a console on which ann and bob have the password "horse".
type visitor struct {
	passwords     *passwords
	address, name string
	cookies       []*http.Cookie
}

func newVisitor(t *testing.T, name string) visitor {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte("horse"), bcrypt.MinCost)
	succeeds(t, err)
	file := filepath.Join(t.TempDir(), "users")
	succeeds(t, os.WriteFile(file, []byte("ann:"+string(hash)+"\nbob:"+string(hash)), 0o600))
	p, err := readPasswords(file, func(name string) console.User { return console.User{Name: name} })
	succeeds(t, err)
	p.key = []byte("fixed, so that no two visitors share a turn by chance")
	return visitor{passwords: p, address: "192.0.2.1:1000", name: name}
}

// try returns whether the password is accepted, and the cookies of the answer.
func (v visitor) try(ctx context.Context, password string) (bool, []*http.Cookie) {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/", http.NoBody)
	r.RemoteAddr = v.address
	r.SetBasicAuth(v.name, password)
	for _, c := range v.cookies {
		r.AddCookie(c)
	}
	_, accepted := v.passwords.who(w, r)
	answer := w.Result()
	defer answer.Body.Close()
	return accepted, answer.Cookies()
}

func TestOneWrongPasswordIsCheckedInASecond(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"ann", "unknown"} {
		synctest.Test(t, func(t *testing.T) {
			v := newVisitor(t, name)
			var answered atomic.Int32
			var all sync.WaitGroup
			for range 5 {
				all.Go(func() {
					v.try(t.Context(), "guess")
					answered.Add(1)
				})
			}
			for want := range int32(5) {
				for _, step := range []time.Duration{999 * time.Millisecond, time.Millisecond} {
					synctest.Wait()
					if got := answered.Load(); got != want+1 {
						t.Errorf("%s: %d answers in second %d, want %d", name, got, want, want+1)
					}
					await.Virtual(step)
				}
			}
			all.Wait()
		})
	}
}

func TestGuessesShutNoOperatorOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ann := newVisitor(t, "ann")
		loggedIn, elsewhere, bob, otherPort := ann, ann, ann, ann
		_, loggedIn.cookies = ann.try(t.Context(), "horse")
		elsewhere.address, bob.name, otherPort.address = "192.0.2.2:1000", "bob", "192.0.2.1:2000"
		for range 2 {
			if accepted, cookies := loggedIn.try(t.Context(), "guess"); accepted || len(cookies) > 0 {
				t.Fatal("the cookie replaces the password")
			}
			for _, c := range []struct {
				visitor
				waits time.Duration
			}{{loggedIn, 0}, {elsewhere, 0}, {bob, 0}, {otherPort, time.Second}, {ann, 0}} {
				start := time.Now()
				if accepted, _ := c.try(t.Context(), "horse"); !accepted || time.Since(start) != c.waits {
					t.Errorf("%s from %s: accepted %t after %v, want it after %v", c.name, c.address, accepted, time.Since(start), c.waits)
				}
			}
		}
	})
}

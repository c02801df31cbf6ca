package console_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

func TestPagesShowTheOtherServicesDuringAnOutage(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]func(context.Context) error{
		"down":  func(context.Context) error { return errors.New("connection refused") },
		"hangs": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var down atomic.Bool
				d := dialecttest.SQLite(t)
				d.Migrated(t, dialect.SetInbox, dialect.SetOutbox)
				db := d.Hooked(t, dialecttest.Hooks{Before: func(ctx context.Context, _ string, _ []driver.NamedValue) error {
					if down.Load() {
						return outage(ctx)
					}
					return nil
				}})
				s, billing := visit(t, consoletest.New(t)), consoletest.NewOn(t, db, console.Service{})
				s.Die("a", "41", "no warehouse")
				billing.Die("b", "41", "card declined")
				box, err := outbox.NewOperator(db)
				must(t, err)
				pages, err := console.Handler(t.Context(), []console.Service{
					{Name: "billing", Inbox: billing.Inbox, Outboxes: []*outbox.Operator{box}}, {Name: "depot", Inbox: s.Inbox},
				}, console.WithOwnLogin())
				must(t, err)
				get := func(status int, link string) string {
					t.Helper()
					w, began := httptest.NewRecorder(), time.Now()
					pages.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/"+link, nil))
					if took := time.Since(began); w.Code != status || took > 4*time.Second {
						t.Errorf("%s has status %d after %v:\n%s", link, w.Code, took, w.Body)
					}
					return w.Body.String()
				}

				down.Store(true)
				for _, link := range []string{"dead", "letters", "search?q=41", "event?id=a", "key?key=41", "waiting", "scheduled", "stale", "sagas", "audit"} {
					page := get(http.StatusOK, link)
					if s.has(page, "<strong>billing inbox</strong> cannot be read"); strings.Contains(link, "?") || link == "dead" {
						s.has(page, `href="event?id=a"`)
					}
				}
				s.has(get(http.StatusOK, ""), "no warehouse", "billing")
				s.has(get(http.StatusOK, "subscription?s=depot&group=shipping&topic=orders"), "no warehouse")
				s.has(get(http.StatusOK, "subscription?s=billing&group=shipping&topic=orders"), "cannot be read")
				s.lacks(get(http.StatusOK, "letters?s=depot"), "cannot be read")
				s.has(get(http.StatusServiceUnavailable, "event?id=b"), "billing inbox")
				s.has(get(http.StatusServiceUnavailable, "confirm?s=billing&action=discard&all=1"), "billing inbox")

				down.Store(false)
				await.Virtual(5 * time.Second)
				s.has(get(http.StatusOK, "dead"), "card declined", "no warehouse")
			})
		})
	}
}

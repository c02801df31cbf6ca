package console_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestEmbeddedConsoleComparesServices(t *testing.T) {
	t.Parallel()
	logIn := func(d dialecttest.Database) transport.Inspector {
		log, err := sqllog.New(t.Context(), d.Open(t))
		must(t, err)
		t.Cleanup(func() { log.Close() })
		return log
	}
	newInbox := func() *inbox.Inbox {
		in, err := inbox.New(dialecttest.SQLite(t).Migrated(t, dialect.SetInbox))
		must(t, err)
		return in
	}
	mail, sms, shared := newInbox(), newInbox(), dialecttest.SQLite(t)
	inMemory, _ := consoletest.Broker(t)
	notify := []transport.Subscription{{Topic: "orders", Group: "notify"}}
	for name, c := range map[string]struct {
		first, second    transport.Inspector
		inbox            *inbox.Inbox
		divided, unknown bool
	}{
		"one log":               {logIn(shared), logIn(shared), sms, true, false},
		"one broker in memory":  {inMemory, inMemory, sms, true, false},
		"one inbox":             {inMemory, inMemory, mail, false, false},
		"two logs":              {logIn(shared), logIn(dialecttest.SQLite(t)), sms, false, false},
		"a broker is not given": {inMemory, nil, sms, false, true},
	} {
		pages, err := console.Handler(t.Context(), []console.Service{
			{Name: "mail", Inbox: mail, Broker: c.first, Subscriptions: notify}, {Name: "sms", Inbox: c.inbox, Broker: c.second, Subscriptions: notify},
		}, console.WithOwnLogin())
		must(t, err)
		overview := func() string {
			w := httptest.NewRecorder()
			pages.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", http.NoBody))
			return w.Body.String()
		}
		await.That(t, "the brokers have answered", func() bool { return !strings.Contains(overview(), "not answered yet") })
		if page := overview(); strings.Contains(page, "do not share an inbox") != c.divided || strings.Contains(page, "not fully compared") != c.unknown {
			t.Errorf("%s:\n%s", name, page)
		}
	}
}

package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/consoletest"
)

func TestSearchFindsEachKindAtTheFirstTry(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Fail("waits", "7", "<b>the depot is closed")
	s.exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) VALUES ('billing', 'shop', 'handled', 'orders', 'order-1', 1)`)
	s.exec(`INSERT INTO seambus_outbox (event_id, topic, type, partition_key, created_at, state) VALUES ('published', 'orders', 'order.placed', 'order-2', 1, 3)`)
	s.exec(`INSERT INTO seambus_outbox (event_id, topic, type, created_at, state, last_error) VALUES ('refused', 'orders', 'order.huge', 1, 2, 'message too large')`)
	s.exec(`INSERT INTO seambus_outbox_scheduled (event_id, topic, type, due_at) VALUES ('later', 'orders', 'order.due', 1)`)
	for text, id := range map[string]string{
		"handled": "handled", "later": "later", "order-1": "handled", " order-2 ": "published", "order.placed": "published", "order.paid": "waits",
		"order.due": "later", "DEPOT is": "waits", "too large": "refused",
	} {
		page := s.get(http.StatusOK, "search?q="+url.QueryEscape(text))
		s.has(page, `<a href="event?id=`+id+`">`, "Not searched")
		s.lacks(page, "Nothing was found", "<b>")
	}
}

func TestSearchSaysWhichRowsItHasNotRead(t *testing.T) { //nolint:paralleltest // see NewHurried
	s := visit(t, consoletest.NewHurried(t))
	s.exec(`UPDATE seambus_outbox SET type = 'order.rare' WHERE seq = 1`)
	s.exec(`INSERT INTO seambus_outbox (event_id, topic, type, created_at, state) VALUES ('last', 'orders', 'order.placed', 1, 3)`)
	const unread = "only the latest 5,000 rows were searched for the type"
	s.has(s.get(http.StatusOK, "search?q=order.rare"), "Nothing was found", unread, "all=1")
	page := s.get(http.StatusOK, "search?all=1&q=order.rare")
	s.has(page, `<a href="event?id=e1">`)
	s.lacks(page, unread)
	s.has(s.get(http.StatusOK, "search?q=old"), `<a href="event?id=e1">`) // a key has an index
}

func TestSearchFindsAUUIDInCapitals(t *testing.T) {
	t.Parallel()
	const id, key, capitals = "0193f2a7-5c1e-7b42-9d3a-6f1e2b8c4d5a", "0193f2a7-5c1e-7b42-9d3a-6f1e2b8c4d5b", "0193F2A7-5C1E-7B42-9D3A-6F1E2B8C4D5C"
	s := newSite(t)
	s.Die(id, key, "no warehouse")
	s.Die(capitals, "2", "no warehouse")
	for text, want := range map[string]string{strings.ToUpper(id): id, strings.ToUpper(key): id, capitals: capitals} {
		s.has(s.get(http.StatusOK, "search?q="+text), `<a href="event?id=`+want)
	}
}

package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

const shippingPage = "subscription?s=&group=shipping&topic=orders"

func (s *site) exec(text string, args ...any) {
	s.t.Helper()
	if _, err := s.DB.Exec(text, args...); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) lacks(page string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if strings.Contains(page, text) {
			s.t.Errorf("the page has %q:\n%s", text, page)
		}
	}
}

func TestGroupPageShowsOnlyItsOwnDeadLetters(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newSiteOn(t, d.Migrated(t, dialect.SetInbox, dialect.SetOutbox))
		s.Die("a1", "1", "<b>no warehouse")
		s.Die("a2", "2", "<b>no warehouse")
		s.Die("b", "3", "of another group")
		s.Die("c", "4", "of another topic")
		s.exec(`UPDATE seambus_parked SET grp = 'billing' WHERE event_id = 'b'`)
		s.exec(`UPDATE seambus_parked SET topic = 'returns' WHERE event_id = 'c'`)
		page := s.get(http.StatusOK, shippingPage)
		s.has(page, "Status: critical", `<span class="count">2</span>`, "&lt;b&gt;no warehouse", `for example <a href="event?id=a2">`, `topic=returns">returns</a>`)
		s.lacks(page, "of another", "<b>", "cannot be read", "other causes")
	})
}

func TestGroupPageShowsStoredSettingsAndCallsTheRestUnknown(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.has(s.get(http.StatusOK, shippingPage), "The state of this group is unknown", "unknown: no inbox shows them")
	s.exec(`INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, types) VALUES ('shipping', 'orders', ?, 0, 0, 0, ?)`,
		int64(72*time.Hour), `{"ignored":{"<b>placed":false,"paid":true,"":true}}`)
	s.has(s.get(http.StatusOK, "subscription?group=shipping"), "Group shipping on orders", "Handles</dt><dd>&lt;b&gt;placed<", "Ignores</dt><dd>paid, all other types<",
		"handled IDs</dt><dd>3 days", "Keeps dead letters</dt><dd>forever", "Members</dt><dd>unknown", "Lag</dt><dd>unknown")
	s.get(http.StatusNotFound, "subscription")
	s.get(http.StatusNotFound, "subscription?s=other&group=other")
}

func TestGroupWithoutAnInboxHasAPage(t *testing.T) {
	t.Parallel()
	broker, _ := consoletest.Broker(t)
	pages, err := console.Handler(t.Context(), []console.Service{{Broker: broker, Subscriptions: []transport.Subscription{{Topic: "orders", Group: "shipping"}}}},
		console.WithUsers(func(*http.Request) console.User { return console.User{Name: "ada", Reads: true, Changes: true} }))
	must(t, err)
	server := httptest.NewServer(pages)
	defer server.Close()
	s := visit(t, &consoletest.Site{URL: server.URL + "/", Transport: server.Client().Transport})
	page := s.get(http.StatusOK, shippingPage)
	s.has(page, "Dead letters</dt><dd>unknown", "Unknown: no inbox shows them", `per minute</strong> <span class="soft">unknown`)
	s.lacks(page, "<button>Pause")
}

// handle stores events that a group has handled evenly in the time before now.
func (s *site) handle(group string, events int, within time.Duration) {
	s.t.Helper()
	s.exec(`WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < ?1 - 1)
INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) SELECT ?4, 'shop', ?2 + i * ?3, 'orders', '', ?2 + i * ?3 FROM s`,
		events, time.Now().Add(-within).UnixMicro(), within.Microseconds()/int64(events), group)
}

func TestRateOfAGroupShowsADropInTheNextMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := visit(t, consoletest.New(t))
		s.handle("shipping", 60, 10*time.Minute) // before the console's start
		s.handle("billing", 500, 10*time.Minute)
		s.has(s.get(http.StatusOK, shippingPage), "max 6, last minute 6", `<rect class="rate" x="50" y="0" width="10"`)
		await.Virtual(time.Minute)
		s.has(s.get(http.StatusOK, shippingPage), "max 6, last minute 0", `<rect class="idle" x="59" y="22" width="1"`)
	})
}

// One reading sees only half a minute of this inbox.
func TestRateOfABusyGroupIsSampledInTheBackground(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := visit(t, consoletest.New(t))
		s.handle("billing", 3000, time.Second) // hides the time before
		for range 8 {
			await.Virtual(15*time.Second - time.Nanosecond)
			s.handle("shipping", 1500, 15*time.Second-time.Nanosecond)
			await.Virtual(time.Nanosecond)
		}
		page := s.get(http.StatusOK, shippingPage)
		s.has(page, "max 6,000, last minute 6,000", `<rect class="rate" x="58" y="0" width="2"`)
		s.lacks(page, `x="0" y="22"`)
	})
}

func TestEachNameOfAGroupLinksToItsPage(t *testing.T) {
	t.Parallel()
	const name = "a&b <i>#"
	s := newSite(t, console.WithVerification(func() *verify.Report {
		return &verify.Report{Status: verify.Complete, Groups: []verify.Group{{Topic: "orders", Group: name, Status: verify.Complete}}}
	}))
	s.Die("a", "1", "no warehouse")
	s.Die("b", "2", "no warehouse")
	s.Die("c", "3", "no warehouse")
	s.Fail("d", "4", "no warehouse")
	_, err := s.Inbox.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{ID: "b"}, By: "ada", Why: "test"})
	must(t, err)
	s.exec(`UPDATE seambus_parked SET state = 'stale' WHERE event_id = 'c'`)
	_, err = s.Inbox.Pause(t.Context(), inbox.Pause{Group: "shipping", Topic: "orders", By: "bob", Why: "test"})
	must(t, err)
	for _, table := range []string{"seambus_pauses", "seambus_parked", "seambus_audit", "seambus_inbox", "seambus_held"} {
		s.exec(`UPDATE `+table+` SET grp = ?`, name)
	}
	link := regexp.MustCompile(`<a class="group" href="([^"]+)">` + regexp.QuoteMeta(html.EscapeString(name)) + `</a>`)
	for _, address := range []string{
		"./", "dead", "cause?id=" + s.causeOf("a"), "confirm?action=redrive&all=1&upto=9&cause=" + s.causeOf("a"), "event?id=a", "key?key=1", "waiting", "stale",
		"audit", "verify", "search?q=a", "search?q=warehouse",
	} {
		page := s.get(http.StatusOK, address)
		found := link.FindAllStringSubmatch(page, -1)
		if len(found) == 0 || len(found) != strings.Count(page, html.EscapeString(name)) {
			t.Fatalf("%s has %d links for %d names:\n%s", address, len(found), strings.Count(page, html.EscapeString(name)), page)
		}
		for _, m := range found {
			s.has(s.get(http.StatusOK, html.UnescapeString(m[1])), "<h1>Group "+html.EscapeString(name)+" on orders</h1>")
		}
	}
}

func TestButtonCountsOnlyTheLettersThatItRedrives(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	s.Die("b", "2", "no warehouse")
	s.Die("c", "3", "no warehouse")
	s.overtake("2")
	choice := formForAll(s.firstCause())
	choice.Set("action", "redrive")
	s.has(s.get(http.StatusOK, "confirm?"+choice.Encode()), `id="count">2 dead letters<`, "<button>Redrive 2 dead letters<", "Redrive 3 dead letters, also out of order")
	choice.Set("action", "discard")
	s.has(s.get(http.StatusOK, "confirm?"+choice.Encode()), "<button>Discard 3 dead letters<")
	s.has(s.order(s.firstCause(), url.Values{"action": {"redrive"}}), "Done: 2 of 3")

	choice.Set("action", "redrive")
	page := s.get(http.StatusOK, "confirm?"+choice.Encode())
	s.has(page, `<button name="late" value="1" class="quiet">Redrive 1 dead letter, also out of order`)
	s.lacks(page, "<button>Redrive")
}

func TestButtonSaysUpToIfNotAllLettersWereTried(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	s := newSite(t)
	for n := range 201 {
		s.Die(fmt.Sprint("a", n), fmt.Sprint(n), "no warehouse")
	}
	choice := formForAll(s.firstCause())
	choice.Set("action", "redrive")
	s.has(s.get(http.StatusOK, "confirm?"+choice.Encode()), "<button>Redrive up to 201 dead letters<")
}

// overtake lets the group handle a later event of a key whose dead letter does not hold it.
func (s *site) overtake(key string) {
	s.t.Helper()
	s.exec(`UPDATE seambus_parked SET holds = 0 WHERE partition_key = ?`, key)
	s.exec(`DELETE FROM seambus_held WHERE partition_key = ?`, key)
	msg := (&event.Envelope{ID: "later", Source: "shop", Type: "order.shipped", PartitionKey: key}).Message()
	msg.SetContext(transport.WithDelivery(s.t.Context(), &transport.Delivery{Topic: "orders", Group: "shipping"}))
	if _, err := s.Inbox.Middleware("")(func(*message.Message) ([]*message.Message, error) { return nil, nil })(msg); err != nil {
		s.t.Fatal(err)
	}
}

func TestOverviewAndGroupPageShowTheErrorOfFailingEvents(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Fail("a1", "1", "<b>no such column")
	s.Fail("a2", "2", "<b>no such column")
	s.Fail("b", "3", "the depot is closed")
	overview, page := s.get(http.StatusOK, "./"), s.get(http.StatusOK, shippingPage)
	s.has(overview, `#failing">3</a>`, `<span class="reason">&lt;b&gt;no such column</span>`, "and other errors")
	s.has(page, "Failing</dt><dd>3<", `<span class="count">2</span>`, `<span class="reason">&lt;b&gt;no such column`, `<span class="reason">the depot is closed`,
		`for example <a href="event?id=b">`, `for example <a href="event?id=a`)
	s.lacks(overview+page, "<b>")
	s.has(s.get(http.StatusOK, "waiting?group=shipping&topic=orders"), "event?id=b")
	s.lacks(s.get(http.StatusOK, "waiting?group=billing&topic=orders"), "event?id=b")
}

func TestGroupPageShowsEachMemberWithItsSettingsAndItsCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := visit(t, consoletest.New(t))
		s.exec(`INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, types) VALUES ('shipping', 'orders', 0, 0, 0, 0, ?)`,
			`{"ignored":{"placed":false,"":false}}`)
		s.has(s.get(http.StatusOK, shippingPage), "Unknown: no process reports", "Handles</dt><dd>placed<", "Other types</dt><dd>become dead letters")

		kind, err := dialect.For(s.DB)
		must(t, err)
		ago := func(seconds int) time.Time { return time.Now().Add(-time.Duration(seconds) * time.Second) }
		idle := consume.Member{Host: "web-1/7", Version: "v1.2.3", Started: ago(50), Timeout: 40 * time.Second, Concurrency: 12, Attempts: 4, LongestDelay: time.Minute}
		busy := idle
		busy.Host, busy.Calls = "<b>web-2/7", consume.Calls{Slow: 9, Overdue: 1, Events: 8, Newest: ago(48), Oldest: []consume.RunningCall{
			{Event: consume.Example{ID: "a1", Key: "<b>41"}, Since: ago(48), Overdue: true}, {Event: consume.Example{ID: "a2"}, Since: ago(20)},
		}}
		for _, m := range []consume.Member{idle, busy} {
			_, err := inboxstore.NewSummaries(s.DB, kind).Report(t.Context(), inboxstore.Subscription{Group: "shipping", Topic: "orders"}, m.Host, &consume.Snapshot{Member: m}, false)
			must(t, err)
		}
		page := s.get(http.StatusOK, shippingPage)
		s.has(page, "<strong>web-1/7</strong>", "Seambus v1.2.3", "timeout 40s · concurrency 12 · 4 attempts, at most 1m0s apart", "It reports no slow call",
			`overdue</span> handler with <a href="event?id=a1">`, "&lt;b&gt;41", "48 seconds ago", `running</span> handler with <a href="event?id=a2">`,
			"oldest of 9 slow calls", "handler hangs")
		s.lacks(page, "<b>", "all other types")
	})
}

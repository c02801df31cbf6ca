package console_test

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/transport"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type silentBroker struct{}

func (silentBroker) Inspect(ctx context.Context, _, _ string) (transport.GroupState, error) {
	<-ctx.Done()
	return transport.GroupState{}, ctx.Err()
}

func TestOverviewDoesNotWaitForASilentBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := visit(t, consoletest.NewWithBroker(t, silentBroker{}))
		for _, wants := range [][]string{{"Status: unknown"}, {"Status: critical", `<rect class="gap" x="58"`}} {
			began := time.Now()
			s.has(s.get(http.StatusOK, "./"), append(wants, `"Lag">unknown`)...)
			if took := time.Since(began); took > 0 {
				t.Errorf("the page waited for %v of virtual time", took)
			}
			await.Virtual(75 * time.Second)
		}
	})
}

func TestOverviewWithoutABrokerIsNotGreen(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.has(s.get(http.StatusOK, "./"), "Status: unknown", "No consumer group is known")
	s.Handle("a")
	s.has(s.get(http.StatusOK, "./"), "Status: unknown", "The group&#39;s lag is unknown")
}

var nextLink = regexp.MustCompile(`rel="next" href="([^"]+)"`)

// allPages returns a list with all its further pages.
func (s *site) allPages(link string) string {
	page := s.get(http.StatusOK, link)
	if next := nextLink.FindStringSubmatch(page); next != nil {
		page += s.allPages(html.UnescapeString(next[1]))
	}
	return page
}

func TestLargestCauseComesFirstAndEachOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n, name := range []string{"ann", "bob", "eve"} {
		s.Die(name, name, fmt.Sprintf("mail %q: dial tcp 10.0.0.%d:25: refused", name, n))
	}
	for n := range 22 {
		s.Die(fmt.Sprint(n), fmt.Sprint(n), "reason "+string(rune('a'+n)))
	}
	// An earlier release has stored another id, which is the last of all.
	_, err := s.DB.Exec(`UPDATE seambus_parked SET cause = 'ffffffffffffffff' WHERE cause = ?`, s.causeOf("ann"))
	must(t, err)
	counts := regexp.MustCompile(`class="count">(\d+)`).FindAllStringSubmatch(s.allPages("dead"), -1)
	if len(counts) != 23 || counts[0][1] != "3" {
		t.Errorf("the causes have the counts %v", counts)
	}
	s.get(http.StatusOK, "cause?id="+s.causeOf("bob"))
}

func TestScheduledEventsAreListed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.has(s.get(http.StatusOK, "scheduled"), "No event is scheduled")
	_, err := s.DB.Exec(`WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 51)
INSERT INTO seambus_outbox_scheduled (event_id, topic, type, due_at) SELECT '<b>' || i, 'orders', 'order.due', ? FROM s`, time.Now().Add(60*time.Hour).UnixMicro())
	must(t, err)
	pages := s.allPages("scheduled")
	if s.has(pages, "&lt;b&gt;51"); strings.Count(pages, "in 60 hours") != 51 {
		t.Errorf("want 51 events:\n%s", pages)
	}
}

func TestSchedulesAreListedAndAnOverdueOneIsCritical(t *testing.T) {
	t.Parallel()
	s := visit(t, consoletest.NewCalm(t))
	d, err := dialect.For(s.DB)
	must(t, err)
	must(t, dbschema.Of(d).Migrate(t.Context(), s.DB, dialect.SetRecurring))
	_, err = s.DB.Exec(`INSERT INTO seambus_outbox_recurring VALUES ('shop', '<b>report', '@daily UTC', 86400, 86400, 172800)`)
	must(t, err)
	s.has(s.get(http.StatusOK, "scheduled"), "&lt;b&gt;report", "@daily UTC", "1970-01-02", "1970-01-03")
	s.has(s.get(http.StatusOK, "./"), "schedule overdue")
}

func TestRunningGroupWithADeadLetterIsNotCalledDead(t *testing.T) {
	t.Parallel()
	s := visit(t, consoletest.NewCalm(t))
	s.Die("e1", "41", "no such street")
	overview, history := s.get(http.StatusOK, "./"), s.get(http.StatusOK, "event?id=e1")
	s.has(overview, `<td><span class="state bad">has dead letters</span>`, `<span class="state">has dead letters</span> <strong>`, "Show them")
	s.has(history, "<strong>dead letter</strong>", `<span class="what">dead letter</span>`)
	if word := regexp.MustCompile(`>(dead|stored)<`).FindString(overview + history); word != "" {
		t.Errorf("a page has the label %s", word)
	}
}

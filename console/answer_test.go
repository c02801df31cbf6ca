package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestEventPageBeginsWithTheAnswerAndListsEachAttemptOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	letter := &event.DeadLetter{
		Message: message.NewMessage("e1", nil), Topic: "orders", Group: "billing", ID: "e1", Source: "shop",
		Class: event.ClassTransient, Reason: "card declined", Attempts: 7, Time: time.Now(),
	}
	for n := 1; n <= 7; n++ {
		f := event.Failure{Attempt: n, Time: letter.Time.Add(time.Duration(n-8) * time.Second), Class: letter.Class, Reason: "bank is down", Node: "pod-a", TraceID: fmt.Sprint("t", n)}
		if n == 7 {
			f.Reason = letter.Reason
		}
		letter.History = append(letter.History, f)
	}
	if err := s.Inbox.Put(t.Context(), letter); err != nil {
		t.Fatal(err)
	}
	s.Handle("e1")
	page := s.get(http.StatusOK, "event?id=e1")
	answers, history, _ := strings.Cut(page, `<ol class="steps">`)
	if !regexp.MustCompile(`(?s)billing.*dead letter.*redrive or discard it.*shipping.*handled`).MatchString(answers) {
		t.Errorf("the page does not begin with the answers:\n%s", answers)
	}
	for text, want := range map[string]int{"pod-a": 7, "attempt 3": 1, "trace t3": 1, "bank is down": 1, "attempt 7": 1} {
		if got := strings.Count(history, text); got != want {
			t.Errorf("%q occurs %d times, want %d", text, got, want)
		}
	}
}

func TestTitleOfACauseIsShortAndHasNoValueOfOneLetter(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for id, name := range map[string]string{"41": "ann", "42": "bob"} {
		s.Die(id, id, fmt.Sprintf("ship order %s to %q: %sdepot is closed\ngoroutine main", id, name, strings.Repeat("call the next layer: ", 30)))
	}
	for _, page := range []string{s.get(http.StatusOK, "dead"), s.firstCause()} {
		title := regexp.MustCompile(`class="reason">([^<]*)`).FindStringSubmatch(page)[1]
		if !strings.HasPrefix(title, "ship order … to …: call") || !strings.Contains(title, "depot is closed") || len(title) > 120 {
			t.Errorf("the title is %q", title)
		}
	}
}

func TestCharactersThatReorderTextAreEscapedInTitlesAndCSV(t *testing.T) {
	t.Parallel()
	const text = "a\u202eb\u2066c\u200b"
	s := newSite(t)
	s.Die(text, text, text)
	export := "dead.csv?" + form(s.firstCause()).Encode()
	for _, link := range []string{"event?id=" + url.QueryEscape(text), "key?key=" + url.QueryEscape(text), "dead", export} {
		page := regexp.MustCompile(`<input type="hidden"[^>]*>`).ReplaceAllString(s.get(http.StatusOK, link), "")
		if strings.ContainsAny(page, "\u202e\u2066\u200b") || !strings.Contains(page, `a\u202eb\u2066c\u200b`) {
			t.Errorf("%s:\n%s", link, page)
		}
	}
}

func TestRunningSagaInstancesAreListedInPagesWithoutTheirState(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newSiteOn(t, d.Migrated(t, dialect.SetInbox, dialect.SetOutbox))
		kind, err := dialect.For(s.DB)
		if err != nil {
			t.Fatal(err)
		}
		exec := func(text string) {
			t.Helper()
			if _, err := dbpool.NewRunner(s.DB, kind, "").Exec(t.Context(), s.DB, text); err != nil {
				t.Fatal(err)
			}
		}
		var rows []string
		for n := range 70 {
			status := map[bool]string{true: "open", false: "finished"}[n < 61]
			rows = append(rows, fmt.Sprintf(`('k%02d', 'saga%d', '%s', '"Elm"', '', {now}, {now}, {later %d})`, n/3, n%3, status, (1+n/30)*24*int(time.Hour/time.Microsecond)))
		}
		exec(`INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at) VALUES ` + strings.Join(rows, ", "))
		const deadlines = `{"deadlines":{"late":{"at":"2032-01-02T03:04:05Z"},"stock":{"at":"2031-01-02T03:04:05Z"}}}`
		if _, err := s.DB.Exec(`UPDATE seambus_sagas SET details = '` + deadlines + `'`); err != nil {
			t.Fatal(err)
		}
		seen, pages := make(map[string]int), 0
		for link := "sagas"; link != ""; pages++ {
			page := s.get(http.StatusOK, link)
			for _, row := range regexp.MustCompile(`k\d\d</a></td><td>saga\d`).FindAllString(page, -1) {
				seen[row]++
			}
			if !strings.Contains(page, "stock <time") || strings.Contains(page, "2032-01-02") || strings.Contains(page, "Elm") {
				t.Fatalf("want the next deadline, and no state:\n%s", page)
			}
			link = ""
			if next := regexp.MustCompile(`rel="next" href="([^"]+)"`).FindStringSubmatch(page); next != nil {
				link = html.UnescapeString(next[1])
			}
		}
		if len(seen) != 61 || pages != 2 || strings.Contains(fmt.Sprint(seen), ":2") {
			t.Errorf("%d pages have %d instances: %v", pages, len(seen), seen)
		}
	})
}

package console_test

import (
	"database/sql"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	_ "modernc.org/sqlite" // the driver

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/consoletest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// site is a console, and a browser without scripts.
type site struct {
	*consoletest.Site
	t testing.TB
}

func visit(tb testing.TB, s *consoletest.Site) *site { return &site{Site: s, t: tb} }

func newSite(t *testing.T, opts ...console.Option) *site {
	t.Helper()
	return visit(t, consoletest.New(t, opts...).Serve())
}

func newSiteOn(tb testing.TB, db *sql.DB, opts ...console.Option) *site {
	tb.Helper()
	return visit(tb, consoletest.NewOn(tb, db, console.Service{}, opts...).Serve())
}

// get returns the page that a link leads to.
func (s *site) get(status int, link string) string {
	s.t.Helper()
	return s.do(status, http.MethodGet, link, nil)
}

func (s *site) do(status int, method, link string, form url.Values, headers ...string) string {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.URL+link, strings.NewReader(form.Encode()))
	if err != nil {
		s.t.Fatal(err)
	}
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	resp, err := (&http.Client{Transport: s.Transport}).Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	if resp.StatusCode != status {
		s.t.Fatalf("%s %s: status %d, want %d\n%s", method, link, resp.StatusCode, status, text)
	}
	if policy := resp.Header.Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
		s.t.Errorf("%s: policy %q", link, policy)
	}
	return string(text)
}

func (s *site) has(page string, wants ...string) {
	s.t.Helper()
	for _, want := range wants {
		if !strings.Contains(page, want) {
			s.t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}

var (
	inputs = regexp.MustCompile(`<input (?:type="hidden" )?name="([^"]+)" value="([^"]*)"`)
	links  = regexp.MustCompile(`href="(cause[^"]+)"`)
)

// form returns the hidden fields and the texts of a page's last form.
func form(page string) url.Values {
	v := url.Values{}
	page = page[strings.LastIndex(page, "<form "):]
	for _, m := range inputs.FindAllStringSubmatch(page, -1) {
		v.Add(m[1], html.UnescapeString(m[2]))
	}
	return v
}

// formForAll returns the form of a list in which the user has chosen all events.
func formForAll(page string) url.Values {
	v := form(page)
	v.Set("all", "1")
	return v
}

// firstCause returns the page of the first cause.
func (s *site) firstCause() string {
	s.t.Helper()
	found := links.FindStringSubmatch(s.get(http.StatusOK, "dead"))
	if found == nil {
		s.t.Fatal("the page has no cause")
	}
	return s.get(http.StatusOK, strings.ReplaceAll(found[1], "&amp;", "&"))
}

// order fills in and confirms the form of a page, and waits until the order is carried out.
func (s *site) order(page string, fields url.Values) string {
	s.t.Helper()
	choice := form(page)
	for name, values := range fields {
		choice[name] = values
	}
	if !choice.Has("n") && !choice.Has("first") {
		choice.Set("all", "1")
	}
	return s.finish(withReason(s.get(http.StatusOK, "confirm?"+choice.Encode())))
}

// finish sends an order, and returns its page when it is carried out.
func (s *site) finish(confirmed url.Values) (end string) {
	s.t.Helper()
	link := s.follow(confirmed)
	await.That(s.t, "the order is carried out", func() bool {
		end = s.get(http.StatusOK, link)
		return !strings.Contains(end, "Running: ")
	})
	return end
}

// follow sends an order and returns the address that the answer leads to.
func (s *site) follow(confirmed url.Values) string {
	s.t.Helper()
	client := &http.Client{Transport: s.Transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.PostForm(s.URL+"act", confirmed)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	link := resp.Header.Get("Location")
	if resp.StatusCode != http.StatusSeeOther || !strings.HasPrefix(link, "job?id=") {
		text, _ := io.ReadAll(resp.Body)
		s.t.Fatalf("status %d, Location %q\n%s", resp.StatusCode, link, text)
	}
	return link
}

func TestRedriveTakesExactlyWhatThePageShowed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n := range 3 {
		s.Die(fmt.Sprint("a", n), fmt.Sprint(n), fmt.Sprintf("no warehouse for order %d", n))
	}
	s.Die("b", "9", "no such customer")
	s.has(s.get(http.StatusOK, "dead"), `<span class="count">3</span>`, "no warehouse for order …", "no such customer")
	page := s.get(http.StatusOK, "cause?id="+s.causeOf("a0"))
	s.Die("late", "7", "no warehouse for order 7")
	end := s.order(page, url.Values{"action": {"redrive"}})
	s.has(end, "Done: 3 of 3 dead letters ", "By ada: warehouse is back")
	if n := s.Dead(); n != 2 {
		t.Errorf("%d dead letters are left, want the late one and that of another cause", n)
	}
	s.has(s.get(http.StatusOK, "audit"), "warehouse is back", `<td>ada</td><td>redrive</td>`)
	s.has(s.get(http.StatusOK, "./"), "Redrives and discards", "3 of 3")
}

// causeOf returns the cause of a dead letter.
func (s *site) causeOf(id string) string {
	s.t.Helper()
	found, err := s.Inbox.Parked(s.t.Context(), inbox.Filter{ID: id})
	if err != nil || len(found) != 1 {
		s.t.Fatalf("%d letters, %v", len(found), err)
	}
	return found[0].Cause
}

func TestNoteOnACauseIsShown(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	s.has(s.get(http.StatusOK, "dead"), `<span class="tag">new</span>`)
	note := url.Values{"id": {s.causeOf("a")}, "note": {"<b>I am on it</b>"}, "link": {"https://tickets.example/7"}}
	s.has(s.do(http.StatusOK, http.MethodPost, "note", note), "&lt;b&gt;I am on it", ">ada, ", `href="https://tickets.example/7"`)
	if page := s.get(http.StatusOK, "dead"); strings.Contains(page, `<span class="tag">new</span>`) || !strings.Contains(page, "I am on it") {
		t.Errorf("the cause still counts as new:\n%s", page)
	}
	s.has(s.do(http.StatusBadRequest, http.MethodPost, "note", url.Values{"id": note["id"], "link": note["link"]}), "Enter a note for the link")
	s.has(s.get(http.StatusOK, "dead"), "I am on it")
	note.Set("link", "javascript:alert(1)")
	s.do(http.StatusBadRequest, http.MethodPost, "note", note)
	s.User.Changes = false
	s.do(http.StatusForbidden, http.MethodPost, "note", note)
}

func TestFirstAndSelectedLettersOnly(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n := range 6 {
		s.Die(fmt.Sprint("a", n), fmt.Sprint(n), fmt.Sprintf("no warehouse for order %d", n))
	}
	s.has(s.order(s.firstCause(), url.Values{"first": {"2"}, "action": {"redrive"}}), "Done: 2 of 2 dead letters ")
	page := s.firstCause()
	ticks := regexp.MustCompile(`name="n:[^"]+" value="(\d+)"`).FindAllStringSubmatch(page, -1)
	if len(ticks) != 4 {
		t.Fatalf("%d letters on the page, want 4", len(ticks))
	}
	s.has(s.order(page, url.Values{"n": {ticks[1][1], ticks[3][1]}, "action": {"discard"}}), "Done: 2 of 2 dead letters ")
	left, err := s.Inbox.Parked(t.Context(), inbox.Filter{State: inbox.StateDead})
	if err != nil || len(left) != 2 || left[0].ID != "a2" || left[1].ID != "a4" {
		t.Errorf("left: %+v, %v, want a2 and a4", left, err)
	}
}

func TestTickedLettersAreChosen(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n := range 3 {
		s.Die(fmt.Sprint("a", n), "", "no warehouse")
	}
	page := s.firstCause()
	if strings.Contains(page, `href="key?key="`) {
		t.Error("letters without a key have an empty link")
	}
	tick := regexp.MustCompile(`name="n:[^"]+" value="(\d+)"`).FindStringSubmatch(page)[1]
	choice := form(page)
	for name, value := range map[string]string{"first": "2", "n": tick, "action": "discard"} {
		choice.Set(name, value)
	}
	s.has(s.get(http.StatusBadRequest, "confirm?"+choice.Encode()), "Choose only one")
	s.has(s.order(page, url.Values{"n": {tick}, "action": {"discard"}}), "Done: 1 of 1 dead letter discarded")
	if n := s.Dead(); n != 2 {
		t.Errorf("%d dead letters are left, want 2", n)
	}
}

// The page of a redrive says what became of the events, and which pause they wait for.
func TestRedriveShowsWhatHappenedToTheEvents(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	s.Die("b", "2", "no warehouse")
	if _, err := s.Inbox.Pause(t.Context(), inbox.Pause{Group: "shipping", Topic: "orders", By: "bob", Why: "the depot moves"}); err != nil {
		t.Fatal(err)
	}
	choice := formForAll(s.firstCause())
	choice.Set("action", "redrive")
	confirmed := form(s.get(http.StatusOK, "confirm?"+choice.Encode()))
	s.has(s.get(http.StatusOK, "confirm?"+choice.Encode()), "paused it", "the depot moves", "wait until it is resumed")
	confirmed.Set("why", "it is back")
	confirmed.Set("rate", "10000")
	link := s.follow(confirmed)
	await.That(t, "the order is carried out", func() bool { return strings.Contains(s.get(http.StatusOK, link), "Done: 2 of 2") })
	s.has(s.get(http.StatusOK, link), "0 handled, 0 failed again, 2 still waiting", "the depot moves", `http-equiv="refresh"`)
	s.Die("b", "2", "still no warehouse")
	s.has(s.get(http.StatusOK, link), "0 handled, 1 failed again, 1 still waiting", "still no warehouse")
	if _, err := s.DB.Exec(`DELETE FROM seambus_parked WHERE event_id = 'a'`); err != nil { // as the group does after it has handled the event
		t.Fatal(err)
	}
	s.has(s.get(http.StatusOK, link), "1 handled, 1 failed again, 0 still waiting")
	if again := s.follow(confirmed); again != link {
		t.Errorf("the same form leads to %s, and then to %s", link, again)
	}
	confirmed.Set("submission", "of another tab")
	s.has(s.do(http.StatusNotFound, http.MethodPost, "act", confirmed), "no longer dead letters")
}

func TestRedrivenEventSaysWhichDeadLetterComesFirst(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	s.Die("b", "1", "no warehouse")
	order := inbox.Order{Filter: inbox.Filter{ID: "b"}, By: "ada", Why: "try one"}
	if out, err := s.Inbox.Redrive(t.Context(), order); err != nil || out.Done != 1 {
		t.Fatal(out, err)
	}
	const first = "the dead letter a of the same key comes first"
	s.has(s.get(http.StatusOK, "event?id=b"), first)
	order.Filter.ID = "a"
	if out, err := s.Inbox.Redrive(t.Context(), order); err != nil || out.Done != 1 {
		t.Fatal(out, err)
	}
	if strings.Contains(s.get(http.StatusOK, "event?id=b"), first) {
		t.Error("the page names a dead letter that is redriven")
	}
}

// A redriven letter that fails again keeps its place before letters that are older now.
func TestTimesOfACauseAfterAFailedRedrive(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for n := range 3 {
		s.Die(fmt.Sprint("a", n), fmt.Sprint(n), "no warehouse")
	}
	for id, age := range map[string]time.Duration{"a0": 10 * time.Minute, "a1": 3 * time.Hour, "a2": 2 * time.Hour} {
		if _, err := s.DB.Exec(`UPDATE seambus_parked SET parked_at = ? WHERE event_id = ?`, time.Now().Add(-age).UnixMicro(), id); err != nil {
			t.Fatal(err)
		}
	}
	for _, page := range []string{s.get(http.StatusOK, "dead"), s.firstCause()} {
		s.has(page, "1 in the last hour")
		if times := regexp.MustCompile(`last <time[^>]*>(.*?) ago</time>, first <time[^>]*>(.*?) ago<`).FindStringSubmatch(page); len(times) != 3 ||
			times[1] != "10 minutes" || times[2] != "3 hours" {
			t.Errorf("last and first are %q", times)
		}
	}
}

func TestRedriveKeepsItsRateAndCanBeStopped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := visit(t, consoletest.New(t))
		for n := range 5 {
			s.Die(fmt.Sprint("a", n), fmt.Sprint(n), "no warehouse")
		}
		choice := formForAll(s.firstCause())
		choice.Set("action", "redrive")
		confirmed := form(s.get(http.StatusOK, "confirm?"+choice.Encode()))
		confirmed.Set("why", "to try")
		confirmed.Set("rate", "1")
		link := s.follow(confirmed)
		await.Virtual(999 * time.Millisecond)
		s.has(s.get(http.StatusOK, link), "Running: 1 of 5", `http-equiv="refresh"`)
		s.has(s.get(http.StatusOK, "confirm?"+choice.Encode()), "is running, started by ada: 1 of 5 dead letters")
		_, id, _ := strings.Cut(link, "=")
		await.Virtual(time.Millisecond)
		s.has(s.do(http.StatusOK, http.MethodPost, "stop", url.Values{"id": {id}}), "Stopped: 2 of 5")
		await.Virtual(time.Minute)
		if n := s.Dead(); n != 3 {
			t.Errorf("%d dead letters are left, want 3", n)
		}
	})
}

func TestReadingAndChangingAreSeparateRights(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	order := formForAll(s.firstCause())
	order.Set("action", "discard")
	order.Set("why", "because")
	order.Set("rate", "10")

	s.User = console.User{Name: "bob", Reads: true}
	if page := s.firstCause(); strings.Contains(page, "<button name=\"action\"") {
		t.Error("a reader is offered actions")
	}
	s.has(s.do(http.StatusForbidden, http.MethodPost, "act", order), "read-only access")
	s.User = console.User{Reads: true, Changes: true} // the audit needs a name
	s.do(http.StatusForbidden, http.MethodPost, "act", order)
	s.User = console.User{Name: "eve", Changes: true}
	for _, page := range []string{"./", "dead", "event?id=a", "key?key=1", "audit", "search?q=a", "dead.csv?id=x"} {
		if text := s.get(http.StatusForbidden, page); strings.Contains(text, "warehouse") {
			t.Errorf("%s tells something", page)
		}
	}
	s.do(http.StatusForbidden, http.MethodPost, "act", order)
	if s.Dead() != 1 {
		t.Error("the letter is gone")
	}
}

func TestRequestsFromOtherSitesChangeNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "1", "no warehouse")
	order := formForAll(s.firstCause())
	order.Set("action", "discard")
	order.Set("why", "because")
	order.Set("rate", "10")
	s.has(s.do(http.StatusForbidden, http.MethodPost, "act", order, "Sec-Fetch-Site", "cross-site"), "came from another site")
	s.do(http.StatusForbidden, http.MethodPost, "act", order, "Origin", "https://elsewhere.example")
	s.do(http.StatusMethodNotAllowed, http.MethodGet, "act?"+order.Encode(), nil)
	if s.Dead() != 1 {
		t.Error("the letter is gone")
	}
}

func TestEventPageHidesThePayloadUntilAskedFor(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "41", "no warehouse")
	page := s.get(http.StatusOK, "event?id=a")
	s.has(page, "dead-lettered after 3 attempts: permanent: no warehouse", "order.shipped", `<a href="event?id=a&amp;payload=1#payload-0">`, "&lt;script&gt;alert(1)&lt;/script&gt;")
	if strings.Contains(page, "{&#34;order&#34;") || strings.Contains(page, "<script") {
		t.Errorf("the page has the payload or a script:\n%s", page)
	}
	s.has(s.get(http.StatusOK, "event?id=a&payload=1"), "{\n  &#34;order&#34;: &#34;41&#34;\n}")
	s.has(s.order(page, url.Values{"action": {"redrive"}}), "Done: 1 of 1 dead letter ")

	s = newSite(t, console.WithoutPayloads())
	s.Die("a", "41", "no warehouse")
	if page := s.get(http.StatusOK, "event?id=a&payload=1"); strings.Contains(page, "{&#34;") || strings.Contains(page, "{\n") {
		t.Errorf("the payload is shown:\n%s", page)
	}
}

func TestSearchAndKey(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("e-1", "41", "no warehouse")
	s.has(s.get(http.StatusOK, "search?q=e-1"), `<a href="event?id=e-1">`)
	s.has(s.get(http.StatusOK, "search?q=WAREhouse"), `<a href="cause?`, "dead letters such as e-1: order.shipped, no warehouse")
	s.has(s.get(http.StatusOK, "search?q=order.shipped"), `<a href="cause?`)
	s.Die("n-1", "42", "no room for order 42")
	s.Die("n-2", "43", "no room for order 43")
	found := s.get(http.StatusOK, "search?q=order+42") // not the latest error of its cause
	s.has(found, "dead letters such as n-1: order.shipped, no room for order 42")
	if strings.Index(found, `href="key?key=`) > strings.Index(found, `href="cause?`) {
		t.Error("the key is not first")
	}
	s.has(s.get(http.StatusOK, "search?q=%3Ci%3E%22"), "Nothing was found for &lt;i&gt;&#34;")
	page := s.get(http.StatusOK, "key?key=41")
	s.has(page, "shipping</a> has dead-lettered", "No event waits behind it yet. Redrive or discard it to unblock the key", "dead-lettered after 3 attempts")
	s.has(s.order(page, url.Values{"action": {"discard"}}), "Done: 1 of 1")
	s.has(s.get(http.StatusNotFound, "event?id=unknown"), "Nothing is known of event &#34;unknown&#34;", "scheduled and then canceled", "for 28 days")
	s.has(s.get(http.StatusNotFound, "key?key=unknown"), "Nothing is known of key")
	s.get(http.StatusBadRequest, "confirm?action=erase")
	s.get(http.StatusNotFound, "cause?id=unknown")
	s.get(http.StatusNotFound, "dead.csv?id=x&s=unknown")
}

func TestTextOfEventsStaysText(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die(`=cmd|'/c calc'!A1`, "@SUM(1)", "<img src=x onerror=alert(x)>\u202Egnp.exe")
	for _, page := range []string{"dead", "search?q=img", "key?key=%40SUM%281%29", "event?id=" + url.QueryEscape(`=cmd|'/c calc'!A1`)} {
		text := s.get(http.StatusOK, page)
		if strings.Contains(text, "<img") || strings.Contains(text, "\u202E") {
			t.Errorf("%s has the text as it is:\n%s", page, text)
		}
		s.has(text, `&lt;img src=x onerror=alert(x)&gt;\u202e`)
	}
	csv := s.get(http.StatusOK, "dead.csv?id="+s.causeOf(`=cmd|'/c calc'!A1`))
	s.has(csv, `,'@SUM(1),order.shipped,'=cmd|'/c calc'!A1,`)
}

func TestHandlerReportsInvalidServices(t *testing.T) {
	t.Parallel()
	in := newSite(t).Inbox
	for want, services := range map[string][]console.Service{
		"no services":                    nil,
		"neither outbox nor inbox":       {{}},
		`two services have the name "a"`: {{Name: "a", Inbox: in}, {Name: "a", Inbox: in}},
	} {
		if _, err := console.Handler(t.Context(), services, console.WithUsers(nil)); err == nil || !strings.Contains(err.Error(), want) ||
			!strings.Contains(err.Error(), "WithUsers is nil") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestHandlerNeedsALogin(t *testing.T) {
	t.Parallel()
	_, err := console.Handler(t.Context(), []console.Service{{Inbox: newSite(t).Inbox}})
	if err == nil || !strings.Contains(err.Error(), "pass console.WithUsers, or console.WithOwnLogin") {
		t.Errorf("got %v, want both remedies", err)
	}
}

func TestBehindTheProgramsLoginRequestsOnlyRead(t *testing.T) {
	t.Parallel()
	s := newSite(t, console.WithOwnLogin())
	s.Die("a", "41", "no warehouse")
	s.has(s.get(http.StatusOK, "event?id=a&payload=1"), "no warehouse", "does not show payloads to you")
	s.do(http.StatusForbidden, http.MethodPost, "act", url.Values{"action": {"discard"}})
}

func TestOnlyUsersWithTheRightSeePayloads(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Die("a", "41", "no warehouse")
	for user, want := range map[console.User]bool{
		{Name: "ada", Reads: true}:                 false,
		{Reads: true, Changes: true}:               false, // changes need a name
		{Name: "ada", Reads: true, Payloads: true}: true,
		{Name: "ada", Reads: true, Changes: true}:  true,
	} {
		s.User = user
		if got := strings.Contains(s.get(http.StatusOK, "event?id=a&payload=1"), "&#34;order&#34;"); got != want {
			t.Errorf("%+v sees the payload: %t, want %t", user, got, want)
		}
	}
}

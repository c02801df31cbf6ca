package withbrokers_test

import (
	"context"
	"errors"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/consoletest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
)

// operator uses the console's pages and forms.
type operator struct {
	*consoletest.Site

	t *testing.T
}

func (o operator) read(resp *http.Response, err error) (link, page string) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		o.t.Fatalf("%s: %s, %v\n%s", resp.Request.URL, resp.Status, err, text)
	}
	return strings.TrimPrefix(resp.Request.URL.String(), o.URL), string(text)
}

// sees waits until a page contains a text, and returns the page.
func (o operator) sees(link, text string) (page string) {
	o.t.Helper()
	if !await.Until(func() bool {
		_, page = o.read((&http.Client{Transport: o.Transport}).Get(o.URL + link))
		return strings.Contains(page, text)
	}) {
		o.t.Fatalf("%s never contains %q:\n%s", link, text, page)
	}
	return page
}

var hiddenField = regexp.MustCompile(`<input type="hidden" name="([^"]+)" value="([^"]*)"`)

// submit sends the only form of a page twice, and returns the address of the result.
func (o operator) submit(page, action string, form url.Values) string {
	o.t.Helper()
	for _, m := range hiddenField.FindAllStringSubmatch(page, -1) {
		form.Add(m[1], html.UnescapeString(m[2]))
	}
	form.Set("why", "the depot moves")
	form.Set("rate", "1000")
	client := &http.Client{Transport: o.Transport}
	first, _ := o.read(client.PostForm(o.URL+action, form))
	if second, _ := o.read(client.PostForm(o.URL+action, form)); second != first {
		o.t.Errorf("the same form leads to %s, and then to %s", first, second)
	}
	return first
}

func TestConsoleRepairsAnIncidentOnKafkaAndMariaDB(t *testing.T) {
	t.Parallel()
	s := verifytest.NewScene(t, dialecttest.MySQL(t), onKafka)
	var repaired atomic.Bool
	b, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(verifytest.Quiet))
	s.Must(err)
	bus.Subscribe(b, verifytest.Orders, "billing", bus.Ignore[verifytest.Viewed](), bus.On(func(_ context.Context, e verifytest.Changed) error {
		if key := e.PartitionKey(); key == "x" || key == "b" && !repaired.Load() {
			return bus.Permanent(errors.New("no depot for " + key))
		}
		return nil
	}))
	defer s.Background(b.Run)()
	await.Receive(t, "the bus is ready", b.Ready())
	s.Publish("a1 b1 b2 c1 x1 x2 x3")
	o := operator{consoletest.NewOn(t, s.DB, console.Service{Broker: s.Broker.(transport.Inspector)}).Serve(), t}
	o.sees("letters?state=held", "1 to 3 of 3")
	o.sees("", `data-label="Members">1<`)
	o.sees("search?q=no+depot", "dead letters such as x1")
	o.sees("event?id=a1", "<strong>handled</strong>")

	const group = "subscription?group=billing&topic=orders"
	o.submit(o.sees(group, "<button>Pause"), "pause", url.Values{})
	o.submit(o.sees(group, "<button>Resume"), "pause", url.Values{})

	repaired.Store(true)
	job := o.submit(o.sees("confirm?action=redrive&all=1", "Redrive 2 dead letters"), "act", url.Values{})
	o.sees(job, "1 handled, 1 failed again, 0 still waiting")
	o.sees("event?id=b2", "<strong>handled</strong>")

	job = o.submit(o.sees("confirm?action=discard&all=1", "All 2 events"), "act", url.Values{"all-blocked": {"1"}})
	o.sees(job, "Done: 1 of 1 dead letter discarded, together with 2 events")
	o.sees("letters?state=discarded&since=1h", "1 to 3 of 3")
	o.sees("audit?action=discard", ">3 events<")
	if left := o.IDs(inbox.StateDead) + o.IDs(inbox.StateWaiting); left != "" {
		t.Errorf("the inbox still contains %s", left)
	}
}

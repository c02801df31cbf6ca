package main

import (
	"context"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestConsoleShowsAnIncidentThatOperatorsCanEnd(t *testing.T) {
	t.Parallel()
	errFile, err := os.CreateTemp(t.TempDir(), "stderr")
	if err != nil {
		t.Fatal(err)
	}
	defer errFile.Close()
	stop, end := context.WithCancel(t.Context())
	status := make(chan int, 1)
	// The orders must end. On a slow machine they keep SQLite's only connection busy, and no page is ready in time.
	go func() { status <- run(stop, []string{"--console=127.0.0.1:0", "--orders=20"}, io.Discard, errFile) }()
	defer func() {
		http.DefaultClient.CloseIdleConnections()
		end()
		if code := <-status; code != exitHeld {
			t.Errorf("status %d", code)
		}
	}()
	address := ""
	await.That(t, "the program says where the console is", func() bool {
		text, err := os.ReadFile(errFile.Name())
		address = regexp.MustCompile(`http://\S+`).FindString(string(text))
		return err == nil && address != ""
	})
	// On a busy machine a page can wait so long for SQLite that the server gives up. Then the operator tries again.
	page := func(link string) (text string) {
		await.Success(t, "the console answers", func() (err error) {
			text, err = body(http.Get(address + html.UnescapeString(link)))
			return err
		})
		return text
	}
	findCause := func() string {
		return regexp.MustCompile(`cause\?[^"]+`).FindString(page("search?q=depot+7+does+not+answer"))
	}
	redrive := func(cause string) {
		await.Success(t, "the console takes the order", func() error {
			order := strings.TrimPrefix(html.UnescapeString(cause), "cause") + "&action=redrive&all=1"
			_, err := body(http.PostForm(address+"act"+order, url.Values{
				"why": {"the depot is back"}, "rate": {"1000"}, "seal": {field(page("confirm"+order), "seal")},
			}))
			return err // the page has an error if an earlier order has just redriven the last letter
		})
	}
	root, _ := path.Split(strings.TrimSuffix(address, "/"))
	if text, err := body(http.Get(root + "dead")); err != nil || !strings.Contains(text, "404") {
		t.Errorf("without the token: %v: %s", err, text)
	}
	cause := ""
	await.That(t, "the console shows dead letters", func() bool { cause = findCause(); return cause != "" })
	if text, err := os.ReadFile(errFile.Name()); err != nil || strings.Contains(string(text), "Depot 7 answers again") {
		t.Errorf("the depot is back before a redrive: %v", err)
	}
	redrive(cause)
	await.That(t, "the program says that the depot is back", func() bool {
		text, err := os.ReadFile(errFile.Name())
		return err == nil && strings.Contains(string(text), "Depot 7 answers again")
	})
	await.That(t, "the incident is over", func() bool {
		cause := findCause()
		if cause != "" {
			redrive(cause)
		}
		return cause == ""
	})
}

func body(resp *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return string(text), err
}

// field returns the value of a hidden field, or nothing if the page lacks it.
func field(page, name string) string {
	found := regexp.MustCompile(`name="` + name + `" value="([^"]*)"`).FindStringSubmatch(page)
	if found == nil {
		return ""
	}
	return found[1]
}

// A second delivery does not repair the depot. A redrive does, also for other orders.
func TestTheDepotAnswersAgainAfterTheFirstRedrive(t *testing.T) {
	t.Parallel()
	var told strings.Builder
	redriven := ""
	i := newIncident()
	i.tell, i.redriven = &told, func(_ context.Context, id string) (bool, error) { return id == redriven, nil }
	handle := i.consumer(func(msg *message.Message) ([]*message.Message, error) {
		order, err := strconv.ParseInt(msg.Metadata[event.MetaPartitionKey], 10, 64)
		if err != nil {
			t.Error(err)
		}
		return nil, i.depot(contract.OrderStatusChanged{OrderID: order})
	})
	for n, c := range []struct {
		id, order, redriven string
		fails               bool
	}{{"a", "17", "", true}, {"b", "18", "", false}, {"a", "17", "", true}, {"c", "17", "a", true}, {"a", "17", "a", false}, {"d", "27", "a", false}} {
		redriven = c.redriven
		msg := message.NewMessage(c.id, nil)
		msg.Metadata = message.Metadata{event.MetaID: c.id, event.MetaPartitionKey: c.order}
		if _, err := handle(msg); (err != nil) != c.fails {
			t.Errorf("event %d: %v", n, err)
		}
	}
	if strings.Count(told.String(), "answers again") != 1 {
		t.Errorf("told %q", told.String())
	}
}

func TestConsoleIsForThisMachineOnly(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		"choose one of --serve and --console": {"--console", "--serve", ":0"},
		"want HOST:PORT":                      {"--console=8085"},
	} {
		if status, _, _, stderr := command(t, args...); status != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%v: status %d, %s, want %q", args, status, stderr, want)
		}
	}
}

package console_test

import (
	"go/parser"
	"go/token"
	"html"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

var shownTest = regexp.MustCompile(`(?s)<details class="test">.*?<pre[^>]*>(.*?)</pre>`)

// testsOf returns the tests on the page of an event.
func (s *site) testsOf(id string) (all []string) {
	s.t.Helper()
	for _, m := range shownTest.FindAllStringSubmatch(s.get(http.StatusOK, "event?payload=1&id="+url.QueryEscape(id)), -1) {
		all = append(all, html.UnescapeString(m[1]))
	}
	return all
}

const caseHandler = `package events_test

import (
	"context"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
)

type shipped struct{ Order string }

func (shipped) EventType() string      { return "order.shipped" }
func (e shipped) PartitionKey() string { return e.Order }

func register(k *bustest.Kit) {
	bus.Handle(k.Bus(), event.NewTopic("orders", shipped{}), "shipping", func(_ context.Context, e shipped) error {
		println("handled order", e.Order)
		return nil
	})
}
`

// The copied test compiles as it is shown. It fails until the handler is registered, and then
// delivers the event to it.
func TestCopiedTestDeliversTheEvent(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t) // it builds a program
	t.Parallel()
	s := newSite(t)
	s.Die("41-2", "41", "no warehouse")
	_, err := s.DB.Exec(`INSERT INTO seambus_outbox (event_id, source, topic, type, partition_key, payload, created_at, state)
VALUES ('41-2', 'shop', 'orders', 'order.shipped', '41', '{"order":"41"}', 1, 3)`)
	if err != nil {
		t.Fatal(err)
	}
	tests := s.testsOf("41-2")
	if len(tests) != 2 { // from the outbox and from the inbox
		t.Fatalf("%d tests on the page, want 2", len(tests))
	}
	const comment = "// Register your handler here: bus.Handle(k.Bus(), topic, group, handler)"
	files := map[string]string{"handler": caseHandler}
	for i, text := range tests {
		s.has(text, "func TestOrderShipped(t *testing.T) {", "[]byte(`{\"order\":\"41\"}`)", comment)
		name := []string{"Outbox", "Inbox"}[i]
		files[name] = strings.Replace(strings.Replace(text, comment, "register(k)", 1), "TestOrderShipped", "Test"+name, 1)
		files[name+"Unchanged"] = strings.Replace(text, "TestOrderShipped", "TestUnchanged"+name, 1)
	}
	args, dir := []string{"test", "-vet=off", "-v"}, t.TempDir()
	for name, text := range files {
		args = append(args, filepath.Join(dir, name+"_test.go"))
		if err := os.WriteFile(args[len(args)-1], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput()
	if err == nil {
		t.Error("the tests without a handler pass")
	}
	s.has(string(out), "--- PASS: TestOutbox", "--- PASS: TestInbox", "--- FAIL: TestUnchangedOutbox", "--- FAIL: TestUnchangedInbox")
	if n := strings.Count(string(out), "handled order 41\n"); n != 2 {
		t.Errorf("%d events were handled, want 2:\n%s", n, out)
	}
}

// Text from the event cannot leave its literal.
func TestTextOfEventsStaysTextInACopiedTest(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, evil := range []string{"`+os.Args[0]+`", "\"\n}\nfunc init() { panic(1) }\n//", "\u202E\"x\" // \u2028 import", "\xff\x00\"", "{{.}} */ </pre>"} {
		letter := &event.DeadLetter{
			Message: message.NewMessage("id", []byte(evil)), Topic: "orders", Group: evil, ID: "id", Source: evil, Class: event.ClassPermanent, Reason: "r",
		}
		letter.Message.Metadata = message.Metadata{header.Type: evil, strings.ToValidUTF8(evil, ""): strings.ToValidUTF8(evil, "")}
		if err := s.Inbox.Put(t.Context(), letter); err != nil {
			t.Fatal(err)
		}
	}
	tests := s.testsOf("id")
	if len(tests) != 5 {
		t.Fatalf("%d tests, want 5", len(tests))
	}
	for _, text := range tests {
		file, err := parser.ParseFile(token.NewFileSet(), "event_test.go", text, 0)
		if err != nil {
			t.Fatalf("%v:\n%s", err, text)
		}
		if len(file.Decls) != 2 || len(file.Imports) != 4 {
			t.Errorf("%d declarations, %d imports, want the imports and one function:\n%s", len(file.Decls), len(file.Imports), text)
		}
	}
}

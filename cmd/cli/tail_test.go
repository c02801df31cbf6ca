package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
)

// tailing returns when the command has said what it follows. The function waits for its end, and returns
// its output without the times.
func tailing(ctx context.Context, t *testing.T, file, flags, follows string) func() string {
	t.Helper()
	var out strings.Builder
	said, errOut := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, strings.Fields("tail --topic orders --config "+file+" "+flags), &out, errOut)
		errOut.Close()
	}()
	line, _ := bufio.NewReader(said).ReadString('\n')
	if said.Close(); !strings.Contains(line, follows) {
		t.Fatalf("tail says %q, want %q", line, follows)
	}
	return func() string {
		t.Helper()
		if code := await.Receive(t, "the end of tail", ended); code != exitOK {
			t.Errorf("exit code %d", code)
		}
		return regexp.MustCompile(`(?m)^\S+Z  `).ReplaceAllString(out.String(), "")
	}
}

func TestTailPrintsOnlyNewEventsThatMatchEachOnOneLine(t *testing.T) {
	t.Parallel()
	file := shopFile(t, "outboxes: {default: {}}")
	const line = "publish --record --key {k} --id {id} --topic "
	publishes(t, exitOK, file, line+"orders --type placed", `{"k":"a","id":"old"}`, "")
	filtered := tailing(t.Context(), t, file, "--type placed --key a --payload --limit 1", "follows the outbox")
	all := tailing(t.Context(), t, file, "--limit 2", "follows the outbox")
	publishes(t, exitOK, file, line+"stock --type placed", `{"k":"a","id":"1"}`, "")
	publishes(t, exitOK, file, line+"orders --type paid", `{"k":"a","id":"2"}`, "")
	publishes(t, exitOK, file, line+"orders --type placed", "{\"k\":\"b\",\"id\":\"3\"}{\"k\":\"a\",\"id\":\"4\",\"x\":\"\u009b2J\u202e\"}", "")
	if got, want := filtered(), `placed  key=a  id=4  {"k":"a","id":"4","x":"\u009b2J\u202e"}`+"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := all(), "paid  key=a  id=2\nplaced  key=b  id=3\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	ctx, interrupt := context.WithCancel(t.Context())
	interrupted := tailing(ctx, t, file, "", "follows the outbox")
	interrupt()
	interrupted()
}

func TestTailShowsAllProducersOfAWatchedTopicAndDoesNotDecrypt(t *testing.T) {
	t.Parallel()
	file := billingFile(t, fmt.Sprintf("service: shop\ntransport: sql://main\ndatabases: {main: {url: 'sqlite://%s/main.db'}}\n"+
		"inbox: {}\nwatch: [orders]\nencryption: {orders: {keys: %q}}", t.TempDir(), keyDirectory(t)))
	stack, orders := openStack(t, file), event.NewTopic("orders", shipped{})
	got := make(chan shipped, 2)
	bus.Watch(stack.Bus(), orders, func(_ context.Context, e shipped) { got <- e })
	bus.Handle(stack.Bus(), orders, "billing", func(_ context.Context, e shipped) error { got <- e; return nil })
	go func() { _ = stack.Run(t.Context()) }()
	await.Receive(t, "the start", stack.Bus().Ready())

	ended := tailing(t.Context(), t, file, "--payload --limit 1 --type order.shipped --key a", "the copies for the service's watchers")
	publishes(t, exitOK, file, publishShipped, `{"order":"b","n":1}`, "1 event")
	await.Receive(t, "the other key for the watcher or the handler", got)
	await.Receive(t, "the other key for the other one", got)
	publishes(t, exitOK, file, publishShipped, `{"order":"a","n":1,"card":"secret"}`, "1 event")
	if out := ended(); !strings.HasPrefix(out, "order.shipped  key=a  id=a-1  version=1  (encrypted, ") || strings.Contains(out, "secret") {
		t.Errorf("got %q", out)
	}
	await.Receive(t, "the event for the watcher or the handler", got)
	await.Receive(t, "the event for the other one", got)
}

func TestTailRefusesAFileWithWhichItWouldMissEvents(t *testing.T) {
	t.Parallel()
	printsAll(t, exitUsage, []string{"tail", "--topic", "orders", "--config", shopFile(t, "")}, "has no outbox")
	printsAll(t, exitUsage, []string{"tail", "--topic", "orders", "--config", shopFile(t, "outboxes: {default: {retention: 0s}}")}, "retention is 0")
}

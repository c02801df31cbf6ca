package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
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
	t.Run("outbox", func(t *testing.T) {
		tailsNewEvents(t, memoryFile(t, "outboxes: {default: {}}"), "--record", "follows the outbox")
	})
	t.Run("broker", func(t *testing.T) {
		tailsNewEvents(t, shopFile(t, "outboxes: {default: {}}"), "", "on the transport sql")
	})
}

// memoryFile is like shopFile, with a transport that tail cannot read.
func memoryFile(t *testing.T, rest string) string {
	t.Helper()
	file := billingFile(t, fmt.Sprintf("service: shop\ntransport: memory\ndatabases: {main: {url: 'sqlite://%s/main.db'}}\n%s", t.TempDir(), rest))
	printsAll(t, exitOK, []string{"migrate", "up", "--config", file}, "")
	return file
}

func tailsNewEvents(t *testing.T, file, how, follows string) {
	t.Helper()
	line := "publish " + how + " --key {k} --id {id} --topic "
	publishes(t, exitOK, file, line+"orders --type placed", `{"k":"a","id":"old"}`, "")
	filtered := tailing(t.Context(), t, file, "--type placed --key a --payload --limit 1", follows)
	all := tailing(t.Context(), t, file, "--limit 2", follows)
	publishes(t, exitOK, file, line+"stock --type placed", `{"k":"a","id":"1"}`, "")
	publishes(t, exitOK, file, line+"orders --type paid", `{"k":"a","id":"2"}`, "")
	publishes(t, exitOK, file, line+"orders --type placed", `{"k":"b","id":"3"}`, "")
	if got, want := slices.Sorted(strings.Lines(all())), []string{"paid  key=a  id=2\n", "placed  key=b  id=3\n"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	publishes(t, exitOK, file, line+"orders --type placed", "{\"k\":\"a\",\"id\":\"4\",\"x\":\"\u009b2J\u202e\"}", "")
	if got, want := filtered(), `placed  key=a  id=4  {"k":"a","id":"4","x":"\u009b2J\u202e"}`+"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	ctx, interrupt := context.WithCancel(t.Context())
	interrupted := tailing(ctx, t, file, "", follows)
	interrupt()
	interrupted()
}

func TestTailDoesNotDecrypt(t *testing.T) {
	t.Parallel()
	file := shopFile(t, fmt.Sprintf("outboxes: {default: {}}\nencryption: {orders: {keys: %q}}", keyDirectory(t)))
	ended := tailing(t.Context(), t, file, "--payload --limit 1", "on the transport sql")
	publishes(t, exitOK, file, publishShipped, `{"order":"a","n":1,"card":"secret"}`, "1 event")
	if out := ended(); !strings.HasPrefix(out, "order.shipped  key=a  id=a-1  version=1  (encrypted, ") || strings.Contains(out, "secret") {
		t.Errorf("got %q", out)
	}
}

func TestTailFollowsTheNewBrokerOfATopic(t *testing.T) {
	t.Parallel()
	testlevel.Server(t, "SEAMBUS_NATS_SERVERS")
	databases := fmt.Sprintf("databases: {main: {url: 'sqlite://%s/main.db'}}\n", t.TempDir())
	changing := billingFile(t, databases+`service: shop
transport: nats://${env:SEAMBUS_NATS_SERVERS}?prefix=without-streams-
transports: {log: 'sql://main'}
topics: {orders: {transport: log, from: nats}}
inbox: {}
outboxes: {default: {}}`)
	printsAll(t, exitOK, []string{"migrate", "up", "--config", changing}, "")
	ended := tailing(t.Context(), t, changing, "--limit 1", "on the transport sql")
	other := openStack(t, billingFile(t, databases+"service: other\ntransport: sql://main"))
	succeeds(t, other.Transport().Publisher().Publish("orders", message.NewMessage("new", nil)))
	if out := ended(); !strings.Contains(out, "id=new") {
		t.Errorf("got %q, want the message of the new broker", out)
	}
}

func TestTailRefusesAFileWithWhichItWouldMissEvents(t *testing.T) {
	t.Parallel()
	printsAll(t, exitUsage, []string{"tail", "--topic", "orders", "--config", memoryFile(t, "inbox: {}")}, "has no outbox")
	printsAll(t, exitUsage, []string{"tail", "--topic", "orders", "--config", memoryFile(t, "outboxes: {default: {retention: 0s}}")}, "retention is 0")
}

package cli

import (
	"bufio"
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

const (
	sqsURL   = "://eu-west-1?endpoint=${env:SEAMBUS_SQS_ENDPOINT}&long_poll=1s&prefix=PREFIX"
	kafkaURL = "://${env:SEAMBUS_KAFKA_BROKERS}?prefix=PREFIX"
)

// everyTransport has a URL for each transport, and a line that a dry run prints for it.
var everyTransport = map[string]struct{ server, url, planned string }{
	"sql":             {"", "sql://main?partitions=3", "partitions: 3"},
	"kafka":           {"SEAMBUS_KAFKA_BROKERS", "kafka" + kafkaURL + "&create.partitions=3&create.retention=48h", `retention.ms: "172800000"`},
	"nats":            {"SEAMBUS_NATS_SERVERS", "nats://${env:SEAMBUS_NATS_SERVERS}?prefix=PREFIX", `discard: "new"`},
	"rabbitmq":        {"SEAMBUS_TEST_RABBITMQ_URL", "RABBIT&prefix=PREFIX", `"x-single-active-consumer":true`},
	"sqs":             {"SEAMBUS_SQS_ENDPOINT", "sqs" + sqsURL + "&queues.orders/billing.external=false", `FifoQueue: "true"`},
	"sns":             {"SEAMBUS_SQS_ENDPOINT", "sqs" + sqsURL + "&fanout=sns", `RawMessageDelivery: "true"`},
	"watermill-kafka": {"SEAMBUS_KAFKA_BROKERS", "watermill-kafka" + kafkaURL + "&create.partitions=3", "partitions: 3"},
	"watermill-sqs":   {"SEAMBUS_SQS_ENDPOINT", "watermill-sqs" + sqsURL, `FifoQueue: "true"`},
	"watermill-sql":   {"", "watermill-sql://main", "would create tables orders"},
}

// builtCommand runs the built command with the file of one service.
type builtCommand struct {
	testing.TB
	path, file        string
	transport, prefix string // the prefix of its names on the broker
}

// tailsBroker reports whether tail reads the broker, and not the outbox.
func (b builtCommand) tailsBroker() bool {
	return slices.Contains([]string{"sql", "kafka", "nats"}, b.transport)
}

func buildBinary(tb testing.TB) string {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "seambus")
	if out, err := exec.CommandContext(tb.Context(), "go", "build", "-ldflags=-s -w", "-o", path, "../seambus").CombinedOutput(); err != nil {
		tb.Fatalf("%v: %s", err, out)
	}
	tb.Setenv("AWS_ACCESS_KEY_ID", "test")
	tb.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	tb.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	return path
}

// onTransport writes the file of a service that records orders and handles them, with new names on the broker.
func onTransport(tb testing.TB, path, name string) builtCommand {
	tb.Helper()
	c := everyTransport[name]
	if c.server != "" {
		testlevel.Server(tb, c.server)
	}
	if c.server == "SEAMBUS_SQS_ENDPOINT" {
		tb.Setenv(c.server, untilCleanup(tb, os.Getenv(c.server)))
	}
	database := "sqlite://" + filepath.Join(tb.TempDir(), "main.db")
	if name == "watermill-sql" {
		tb.Setenv("SHOP_URL", dialecttest.Postgres(tb).DSN)
		database = "${env:SHOP_URL}"
	}
	prefix := fmt.Sprintf("h%x-", rand.Uint64())
	url := strings.NewReplacer("PREFIX", prefix, "RABBIT", rabbitURL(tb)).Replace(c.url)
	return builtCommand{tb, path, billingFile(tb, fmt.Sprintf("service: shop\ntransport: %q\noutboxes: {default: {}}\ndatabases: {main: {url: %q}}", url, database)), name, prefix}
}

func (b builtCommand) command(line string) *exec.Cmd {
	return exec.CommandContext(b.Context(), b.path, append(strings.Fields(line), "--config", b.file)...)
}

// run returns the standard output, and after a failure also the standard error.
func (b builtCommand) run(wantCode int, line, in string) string {
	b.Helper()
	var out, errOut bytes.Buffer
	cmd := b.command(line)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(in), &out, &errOut
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != wantCode {
		b.Fatalf("%s: %v, want exit code %d\n%s%s", line, err, wantCode, &out, &errOut)
	}
	if wantCode != exitOK {
		return out.String() + errOut.String()
	}
	return out.String()
}

// tail returns when the command follows the topic. The function waits for its end, and returns its output.
func (b builtCommand) tail(flags string) func() string {
	b.Helper()
	cmd := b.command("tail --topic orders " + flags)
	stdout, err := cmd.StdoutPipe()
	succeeds(b, err)
	pipe, err := cmd.StderrPipe()
	succeeds(b, err)
	succeeds(b, cmd.Start())
	errOut := bufio.NewReader(pipe)
	want := "without a group, so tail follows the outbox"
	if b.tailsBroker() {
		want = "tail follows topic orders on the transport " + b.transport
	}
	if line, _ := errOut.ReadString('\n'); !strings.Contains(line, want) {
		b.Fatalf("tail says %q, want %q", line, want)
	}
	return func() string {
		b.Helper()
		var out bytes.Buffer
		ended := make(chan string, 1)
		go func() {
			_, _ = out.ReadFrom(stdout) // Wait reports a failure
			rest, _ := io.ReadAll(errOut)
			ended <- string(rest)
		}()
		if rest := await.Receive(b, "the end of tail", ended); cmd.Wait() != nil || rest != "" {
			b.Fatalf("tail: %v: %s", cmd.ProcessState, rest)
		}
		return out.String()
	}
}

const publishShipped = "publish --topic orders --type order.shipped --key {order} --id {order}-{n} --aggregate-version {n} --header tenant=a=b,c"

func TestBuiltCommandCreatesPublishesAndTailsOnEachTransport(t *testing.T) {
	testlevel.Long(t)
	path := buildBinary(t)
	for name, c := range everyTransport {
		t.Run(name, func(t *testing.T) {
			b := onTransport(t, path, name)
			createsWhatItPlans(t, b, c.planned)
			if name == "sqs" { // without SNS, create refuses the second group of a topic
				second := builtCommand{TB: t, path: path, file: filepath.Join(t.TempDir(), "mail.yaml")}
				text, err := os.ReadFile(b.file)
				succeeds(t, err)
				succeeds(t, os.WriteFile(second.file, []byte(strings.NewReplacer("&queues.orders/billing.external=false", "", "orders/billing", "orders/mail").Replace(string(text))), 0o600))
				second.run(exitFailed, "create --dry-run", "")
			}
			b.run(exitOK, "migrate up", "")

			stack := openStack(t, b.file)
			before := b.readers(stack)
			b.run(exitOK, publishShipped, `{"order": "a", "n": 1}`) // is not new

			tailed := b.tail("--json --payload --key a --limit 2")
			if out := b.run(exitUsage, publishShipped, `{"order":"a","n":9}`+"\n{\"order\":\"a\"}"); !strings.Contains(out, "line 2") {
				t.Errorf("a bad line: %s", out)
			}
			b.run(exitOK, publishShipped, `{"order": "a", "n": 2}`)
			bare := message.NewMessage("bare", []byte("no envelope"))
			bare.Metadata.Set(event.MetaPartitionKey, "a")
			succeeds(t, stack.Transport().Publisher().Publish("orders", bare))
			b.run(exitOK, publishShipped+" --record", `{"order": "a", "n": 3}`)
			record(t.Context(), t, stack, shipped{Order: "a", N: 4})
			want := []string{`a-3 {"order":"a","n":3}`, `a-4 {"order":"a","n":4}`}
			if b.tailsBroker() {
				want = []string{`a-2 {"order":"a","n":2}`, "bare no envelope"}
			}
			if got := idsAndPayloads(t, tailed()); !slices.Equal(got, want) {
				t.Errorf("tail has printed %q, want %q", got, want)
			}
			await.That(t, "tail has left no group, consumer or queue", func() bool { return slices.Equal(b.readers(stack), before) })
			sameForm(t, slices.Delete(relayed(t, stack, 5), 2, 3), nil) // the group still gets all
		})
	}
}

func idsAndPayloads(t *testing.T, lines string) (all []string) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var e tailed
		succeeds(t, json.Unmarshal([]byte(line), &e))
		all = append(all, e.ID+" "+string(*e.Payload))
	}
	return all
}

// createsWhatItPlans compares a dry run with the real one.
func createsWhatItPlans(t *testing.T, b builtCommand, want string) {
	t.Helper()
	if out := b.run(exitOK, "create --dry-run", ""); !strings.Contains(out, want) {
		t.Errorf("the dry run lacks %s:\n%s", want, out)
	}
	var plan []planned
	succeeds(t, json.Unmarshal([]byte(b.run(exitOK, "create --dry-run --json", "")), &plan))
	var done []string
	for line := range strings.Lines(b.run(exitOK, "create", "")) {
		if strings.HasPrefix(line, "done") && !strings.Contains(line, "set Policy") { // the plan has the policy in its queue
			done = append(done, line)
		}
	}
	plan = slices.DeleteFunc(plan, func(p planned) bool { return p.Kind == "binding" }) // create reports it with its queue
	for _, p := range plan {
		if !slices.ContainsFunc(done, func(line string) bool { return strings.Contains(line, filepath.Base(p.Name)) || p.Kind == "tables" }) {
			t.Errorf("%s %s was planned, but not created", p.Kind, p.Name)
		}
	}
	if len(plan) != len(done) || len(plan) < 2 {
		t.Errorf("planned %v, but did %q", plan, done)
	}
	if out := b.run(exitOK, "create --dry-run --json", ""); out != "[]\n" {
		t.Errorf("the plan after create: %s", out)
	}
}

func openStack(t *testing.T, file string) *config.Stack {
	t.Helper()
	cfg, err := (&configFlags{file: file}).load()
	succeeds(t, err)
	stack, err := config.Open(t.Context(), cfg)
	succeeds(t, err)
	t.Cleanup(func() { succeeds(t, stack.Close()) })
	return stack
}

func record(ctx context.Context, t *testing.T, stack *config.Stack, events ...event.Event) {
	t.Helper()
	box := stack.Outbox("")
	ctx = event.WithHeader(ctx, "tenant", "a=b,c") // as in publishShipped
	succeeds(t, box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, event.NewTopic("orders", events[0]), events...) }))
}

// relayed runs the relay, and returns the first messages of the group billing.
func relayed(t *testing.T, stack *config.Stack, n int) (all []*message.Message) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- stack.Outbox("").Run(ctx) }()
	defer func() { stop(); succeeds(t, <-ended) }()
	sub, err := stack.Transport().Subscriber(transport.SubscriberConfig{Group: "billing"})
	succeeds(t, err)
	defer sub.Close()
	messages, err := sub.Subscribe(ctx, "orders")
	succeeds(t, err)
	for range n {
		msg := await.Receive(t, "an event", messages)
		all = append(all, msg.Copy())
		msg.Ack()
	}
	return all
}

// sameForm checks that the messages are a-1, a-2 and so on, and differ from the last one only by their numbers and times.
func sameForm(t *testing.T, all []*message.Message, keys event.Keys) {
	t.Helper()
	want, err := event.FromMessage(all[len(all)-1])
	succeeds(t, err)
	for i, msg := range all {
		env, err := event.FromMessage(msg)
		succeeds(t, err)
		like := *want
		like.ID, like.Version, like.Time = fmt.Sprint("a-", i+1), uint64(i+1), env.Time
		like.CorrelationID = like.ID
		wantHeaders, headers := like.Message().Metadata, maps.Clone(msg.Metadata)
		if i < len(all)-1 { // the CLI has no Go type, so it must not declare optional fields
			delete(wantHeaders, "seambus_optional")
		}
		plain, err := env.Decrypt(t.Context(), keys)
		succeeds(t, err)
		diff := cmp.Diff(wantHeaders, headers) + cmp.Diff(fmt.Sprintf(`{"order":"a","n":%d}`, i+1), string(plain.Data))
		if diff != "" || env.Time.IsZero() || env.Encrypted() != (keys != nil) {
			t.Errorf("event %d differs from a recorded one: %+v\n%s", i+1, env, diff)
		}
	}
}

// The times include the start of the process. That of tail begins when all events are published or
// recorded, and tail may print no more than fits into a pipe before that.
func BenchmarkBuiltCommand(b *testing.B) {
	path := buildBinary(b)
	for _, name := range slices.Sorted(maps.Keys(everyTransport)) {
		b.Run(name+"/dry-run", func(b *testing.B) {
			cmd := onTransport(b, path, name)
			for b.Loop() {
				cmd.run(exitOK, "create --dry-run", "")
			}
		})
		for _, n := range []int{10, 100_000} {
			var in strings.Builder
			for i := range n {
				fmt.Fprintf(&in, `{"order":"o%d","n":%d,"note":"%0150d"}`+"\n", i%1000, i, 0)
			}
			for _, what := range []string{"publish", "record", "tail"} {
				b.Run(fmt.Sprintf("%s/%s/%d", name, what, n), func(b *testing.B) { timeCommand(b, onTransport(b, path, name), what, n, in.String()) })
			}
		}
	}
}

func timeCommand(b *testing.B, cmd builtCommand, what string, n int, in string) {
	b.Helper()
	cmd.run(exitOK, "migrate up", "")
	cmd.run(exitOK, "create", "")
	const publish = "publish --topic orders --type order.shipped --key {order}"
	for b.Loop() {
		switch what {
		case "publish":
			cmd.run(exitOK, publish, in)
		case "record":
			cmd.run(exitOK, publish+" --record", in)
		default:
			b.StopTimer()
			ended := cmd.tail(fmt.Sprint("--payload --limit ", n))
			if cmd.tailsBroker() {
				cmd.run(exitOK, publish, in)
			} else {
				cmd.run(exitOK, publish+" --record", in)
			}
			b.StartTimer()
			ended()
		}
	}
}

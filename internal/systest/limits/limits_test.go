// Package limits_test checks the limits of docs/reference/limits.md. Its tests are not parallel,
// because they count the allocations and the processor time of the process. Other programs change
// neither, so the caps hold on a busy machine too.
package limits_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/login/tlsfiles"
	"github.com/seambus/seambus/internal/ops/contract"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// mostProcessorTime leaves room for the race detector. Work without a limit takes minutes.
const mostProcessorTime = 10 * time.Second

func processorTime(t *testing.T) time.Duration {
	t.Helper()
	var used syscall.Rusage
	check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// within requires that f allocates at most so many MiB, needs at most mostProcessorTime, and that its
// result contains want.
func within(t *testing.T, mib uint64, want string, f func() (any, error)) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := processorTime(t)
	result, err := f()
	if used := processorTime(t) - began; used > mostProcessorTime {
		t.Errorf("%q has needed %v of processor time, want at most %v", want, used, mostProcessorTime)
	}
	runtime.ReadMemStats(&after)
	if err != nil {
		result = err
	}
	if used, got := (after.TotalAlloc-before.TotalAlloc)>>20, fmt.Sprint(result); used > mib || !strings.Contains(got, want) {
		t.Errorf("got %.300q with %d MiB, want %q with at most %d", got, used, want, mib)
	}
}

func TestLargeFilesAreNotReadToTheirEnd(t *testing.T) {
	file := filepath.Join(t.TempDir(), "dump")
	check(t, os.WriteFile(file, nil, 0o600))
	check(t, os.Truncate(file, 300<<20))
	within(t, 20, "at most 1 MiB", func() (any, error) { return config.Load(file) })
	within(t, 40, "at most 4 MiB", func() (any, error) { return contract.ReadFiles(file) })
	within(t, 40, "at most 4 MiB", func() (any, error) { return tlsfiles.Load(file, "", "", "") })
	within(t, 40, "at most 4 MiB", func() (any, error) { return tlsfiles.Load("", file, file, "") })
}

func TestConfigurationNamesTheCause(t *testing.T) {
	const valid = "version: 1\ntransport: memory://\n"
	for want, text := range map[string]string{
		"at most 20 levels":              valid + "a: " + strings.Repeat("[", 600) + strings.Repeat("]", 600),
		"the limit is 50000":             valid + "a: [" + strings.Repeat("1,", 50_000) + "]",
		"has a key of 300 bytes":         valid + strings.Repeat("a", 300) + ": 1",
		"f:1: has a Markdown code fence": "```yaml\n" + valid + "```\n",
		"f:4: has a non-breaking space":  valid + "subscriptions:\n\u00a0\u00a0a/b: {}\n",
		"f:1: has an invisible":          "\u200b" + valid,
		"f:4: is indented with a tab":    valid + "subscriptions:\n\ta/b: {}\n",
		"warnings [f:3: has a non-break": valid + "service: shop\u00a0\n",
		"warnings []":                    "\ufeff" + valid + "service: 'a\u00a0b' # “c”\u00a0\n",
	} {
		within(t, 100, want, func() (any, error) {
			c, err := config.Parse("f", []byte(text), config.WithEnvironment([]string{}))
			if err != nil {
				return nil, err
			}
			return fmt.Sprint("warnings ", c.Warnings()), nil
		})
	}
}

func TestDeepestContractIsCheapToCompare(t *testing.T) {
	c, err := contract.Read(strings.NewReader(`{"topic":"t","types":{"e":{"schema":` + strings.Repeat(`{"items":`, 96) + "{" + strings.Repeat("}", 100)))
	check(t, err)
	within(t, 5, "[]", func() (any, error) { return contract.Compare(c, c), nil })
}

func TestDeeperContractIsRefusedBeforeTheWork(t *testing.T) {
	text := `{"topic":"t","types":{"e":{"schema":` + strings.Repeat(`{"items":`, 600) + "{" + strings.Repeat("}", 604)
	within(t, 1, "nested 604 levels", func() (any, error) { return contract.Read(strings.NewReader(text)) })
}

type chain struct {
	Next *chain
	Name string
}

func (chain) EventType() string    { return "chain" }
func (chain) PartitionKey() string { return "" }

func TestNestedPayloadIsCheapToCheck(t *testing.T) {
	topic := event.NewTopic("chains", chain{}).WithRequiredFields()
	for depth, want := range map[int]string{10_000: "required fields", 10_001: "exceeded max depth"} {
		data := strings.Repeat(`{"Next":`, depth) + "null" + strings.Repeat("}", depth)
		within(t, 30, want, func() (any, error) { return topic.Decode(&event.Envelope{Type: "chain", Data: []byte(data)}) })
	}
}

func TestPageOfANestedPayloadIsSmall(t *testing.T) {
	db, broker := dialecttest.SQLite(t).Open(t), memory.New()
	defer broker.Close()
	box, err := outbox.New(db, broker)
	check(t, err)
	payload := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
	_, err = db.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, payload) VALUES ('a', 't', 'e', ?)`, []byte(payload))
	check(t, err)
	operator, err := box.Operator()
	check(t, err)
	pages, err := console.Handler(t.Context(), []console.Service{{Outboxes: []*outbox.Operator{operator}}},
		console.WithUsers(func(*http.Request) console.User { return console.User{Reads: true, Payloads: true} }))
	check(t, err)
	within(t, 10, payload, func() (any, error) {
		page := httptest.NewRecorder()
		pages.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/event?id=a&payload=1", nil))
		return page.Body, nil
	})
}

package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/seambus/seambus/examples/fulfillment/report"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// files maps each configuration to the environment variable that it needs.
var files = map[string]string{
	"memory.yaml": "", "sql.yaml": "", "kafka.yaml": "SEAMBUS_KAFKA_BROKERS", "sqs.yaml": "SEAMBUS_SQS_ENDPOINT", "sqs-seam.yaml": "SEAMBUS_SQS_ENDPOINT",
	"nats.yaml": "SEAMBUS_NATS_SERVERS", "rabbitmq.yaml": "SEAMBUS_RABBITMQ_SERVERS",
}

// onBrokers runs test for each configuration whose broker is available.
func onBrokers(t *testing.T, test func(t *testing.T, file string)) {
	t.Helper()
	for file, variable := range files {
		t.Run(strings.TrimSuffix(file, ".yaml"), func(t *testing.T) {
			t.Parallel()
			if variable != "" {
				testlevel.Server(t, variable)
			}
			test(t, file)
		})
	}
}

// same compares all figures that do not depend on the clock.
var same = cmp.Options{
	cmpopts.IgnoreUnexported(report.Report{}), cmpopts.IgnoreFields(report.Report{}, "EventsPerSecond", "CommitToApplied"),
}

// sameReport runs the program in memory and then on each broker, and compares the reports.
func sameReport(t *testing.T, args ...string) (want report.Report) {
	t.Helper()
	args = slices.Clip(append(args, "--chaos=false", "--json")) // parallel subtests append to it
	status, want, _, stderr := command(t, args...)
	if status != exitHeld || want.Applied == 0 || want.Interrupted != 0 {
		t.Fatalf("status %d, %+v\n%s", status, want, stderr)
	}
	onBrokers(t, func(t *testing.T, file string) {
		status, r, _, stderr := command(t, append(args, "--config", file)...)
		r.Delivered -= r.Duplicates // a broker may always deliver an event twice
		// A stalled process loses its lease. Each interrupted call can explain one more delivery.
		extra := max(r.Delivered-want.Delivered, 0)
		r.Delivered -= min(extra, r.Interrupted)
		r.Duplicates, r.Interrupted = 0, 0
		if diff := cmp.Diff(want, r, same); status != exitHeld || diff != "" {
			t.Errorf("status %d, the report differs (-want +got):\n%s\n%s", status, diff, stderr)
		}
	})
	return want
}

func TestReportIsTheSameOnEveryBroker(t *testing.T) {
	testlevel.Nightly(t)
	t.Parallel()
	r := sameReport(t, "--input", writeInput(t,
		`{"eventId":"a1","orderId":1,"status":"preparing","version":1}`,
		`{"eventId":"a2","orderId":1,"status":"vanished","version":2}`,
		`no event`,
		`{"eventId":"b1","orderId":2,"status":"ready","version":7}`,
		`{"eventId":"a3","orderId":1,"status":"delivered","version":3}`))
	if r.ContractBreaks != 2 || r.Applied != 3 {
		t.Errorf("%+v", r)
	}
}

func TestChaosChangesNothingOnAnyBroker(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	args := []string{"--orders", testlevel.Size("30", "30", "60"), "--seed", "5", "--json"}
	status, want, _, stderr := command(t, append(args, "--chaos=false")...)
	if status != exitHeld || want.Applied == 0 {
		t.Fatalf("status %d, %+v\n%s", status, want, stderr)
	}
	onBrokers(t, func(t *testing.T, file string) {
		if file == "sqs-seam.yaml" {
			status, _, _, stderr := command(t, append(args, "--chaos", "--config", file)...)
			if status != exitUsage || !strings.Contains(stderr, "--chaos") {
				t.Errorf("status %d, %s; want an error that names --chaos", status, stderr)
			}
			return
		}
		status, r, _, stderr := command(t, append(args, "--config", file, "--producers", "8")...)
		if status != exitHeld || r.StateSHA256 != want.StateSHA256 || r.Applied != want.Applied || len(r.Chaos) == 0 {
			t.Errorf("with chaos: status %d, %+v\n%s", status, r, stderr)
		}
	})
}

func TestConfigurationsDifferOnlyInTheTransport(t *testing.T) {
	t.Parallel()
	rest := func(file string) (lines []string) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if !strings.HasPrefix(line, "transport: ") {
				lines = append(lines, line)
			}
		}
		return lines
	}
	for _, file := range []string{"sql.yaml", "kafka.yaml", "nats.yaml", "rabbitmq.yaml", "sqs.yaml"} {
		if diff := cmp.Diff(rest("memory.yaml"), rest(file)); diff != "" {
			t.Errorf("memory.yaml and %s (-memory +%s):\n%s", file, file, diff)
		}
	}
}

// The program is killed and started again with the same databases. The broker still has messages of
// the first run.
func TestKilledOnABrokerAndStartedAgainLosesNothing(t *testing.T) {
	t.Parallel()
	testlevel.All(t)
	killAndStartAgain := killer(t)
	onBrokers(t, func(t *testing.T, file string) {
		if file == "memory.yaml" {
			t.Skip("TestKilledAndStartedAgainLosesNothing does that")
		}
		killAndStartAgain(t, "--config "+file)
	})
}

func TestConfigurationErrorsNameFileLineAndKey(t *testing.T) {
	t.Parallel()
	good, err := os.ReadFile("memory.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		old, put string
		says     []string
	}{
		"an unknown key":            {"inbox: ", "inbocks: ", []string{"bad.yaml:7: inbocks: is unknown", "inbox"}},
		"an unknown transport":      {"memory\n", "rabbit\n", []string{"bad.yaml:4: transport.rabbit"}},
		"a variable that is not":    {"memory\n", "kafka://${env:NOT_SET_AT_ALL}\n", []string{"bad.yaml:4: transport", "NOT_SET_AT_ALL"}},
		"a broker that is wrong":    {"memory\n", "kafka://127.0.0.1:1?tls.ca=no.pem\n", []string{"bad.yaml:4: transport", "no.pem"}},
		"no such subscription":      {"orders/fulfillment", "orders/shipping", []string{"orders/shipping"}},
		"another version":           {"version: 1", "version: 2", []string{"bad.yaml:2: version"}},
		"a number without a unit":   {"20ms", "20", []string{"bad.yaml:9: subscriptions.orders/fulfillment.retry.initial_delay"}},
		"no outbox for the service": {"  fulfillment:", "  other:", []string{"outboxes.fulfillment"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "bad.yaml")
			if err := os.WriteFile(file, bytes.Replace(good, []byte(tc.old), []byte(tc.put), 1), 0o600); err != nil {
				t.Fatal(err)
			}
			status, _, _, stderr := command(t, "--orders", "1", "--config", file)
			for _, want := range tc.says {
				if status != exitUsage || !strings.Contains(stderr, want) {
					t.Errorf("status %d, standard error lacks %q:\n%s", status, want, stderr)
				}
			}
		})
	}
}

func firstLines(t *testing.T, path string, n int) string {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var from io.Reader = f
	if strings.HasSuffix(path, ".gz") {
		if from, err = gzip.NewReader(f); err != nil {
			t.Fatal(err)
		}
	}
	var all []string
	for s := bufio.NewScanner(from); len(all) < n && s.Scan(); {
		all = append(all, s.Text())
	}
	return writeInput(t, all...)
}

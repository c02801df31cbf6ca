package checks_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	// brokerClient matches the modules of the brokers' clients, and Watermill's adapters for them.
	brokerClient = regexp.MustCompile(`^github\.com/(aws/|twmb/|IBM/sarama|nats-io/|rabbitmq/|ThreeDotsLabs/watermill-(amqp|aws|kafka))`)
	// needsBroker matches the public packages that import such a client, a cloud SDK or the schema registry's client.
	needsBroker = regexp.MustCompile(`^(cmd/cli|config/rdsiam|event/avroevent|payload/blobstore|transport/(kafka|nats|rabbitmq|sqs|watermillkafka|watermillsqs))(/|$)`)
)

// go mod tidy also records what the tests of each imported package need. So one test with Kafka in
// package config would put Kafka's client into the go.sum of every service.
func TestServiceWithOnlyPostgreSQLGetsNoClientOfABroker(t *testing.T) {
	t.Parallel()
	program := "package main\n\nimport _ \"github.com/jackc/pgx/v5/stdlib\"\n"
	for _, p := range packages(t) {
		name := strings.TrimPrefix(p.ImportPath, module+"/")
		public := p.Name != "main" && !strings.Contains(p.ImportPath, "/internal/") && !strings.HasPrefix(name, "examples/")
		if public && !needsBroker.MatchString(name) {
			program += fmt.Sprintf("import _ %q\n", p.ImportPath)
		}
	}
	product, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"main.go": program,
		"go.mod":  fmt.Sprintf("module service\ngo 1.26.0\nrequire %[1]s v0.0.0\nreplace %[1]s => %[2]q\n", module, product),
		"go.sum":  readFile(t, "go.sum"), // with these sums Go needs no network; tidy removes the unused ones
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	inService := func(args ...string) string {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK=off")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
		return string(out)
	}
	inService("mod", "tidy")

	sums, err := os.ReadFile(filepath.Join(dir, "go.sum"))
	if err != nil {
		t.Fatal(err)
	}
	var clients []string
	seen := make(map[string]bool)
	for line := range strings.Lines(string(sums)) {
		name, _, _ := strings.Cut(line, " ")
		if !seen[name] && brokerClient.MatchString(name) {
			clients = append(clients, name)
		}
		seen[name] = true
	}
	if !seen["github.com/jackc/pgx/v5"] {
		t.Fatalf("go.sum lacks the driver of PostgreSQL:\n%s", sums)
	}
	if len(clients) > 0 {
		t.Errorf("go.sum has %v: move the tests that need a broker to internal/systest/withbrokers\n%s",
			clients, inService("mod", "why", "-m", clients[0]))
	}
}

// With other versions the system tests would not test what users get, and Go would compile the
// libraries twice.
func TestBothModulesRequireTheSameVersions(t *testing.T) {
	t.Parallel()
	requirement := regexp.MustCompile(`(?m)^(?:\t|require )(\S+) (v\S+)`)
	product := make(map[string]string)
	for _, m := range requirement.FindAllStringSubmatch(readFile(t, "go.mod"), -1) {
		product[m[1]] = m[2]
	}
	shared := 0
	for _, m := range requirement.FindAllStringSubmatch(readFile(t, systest+"/go.mod"), -1) {
		name, version := m[1], m[2]
		want, both := product[name]
		if !both {
			continue
		}
		shared++
		if version != want {
			t.Errorf("go.mod has %s %s, but %s/go.mod has %s: raise the lower one with go get", name, want, systest, version)
		}
	}
	if shared == 0 {
		t.Error("the modules share no library: the pattern does not match go.mod")
	}
}

// Two drivers with the name "sqlite" make database/sql panic before any test runs.
func TestKitBringsItsSQLiteDriverUnlessATagLeavesItOut(t *testing.T) {
	t.Parallel()
	for tags, want := range map[string]bool{"": true, "bustest_nodriver": false} {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-tags="+tags, module+"/bus/bustest").CombinedOutput()
		if err != nil {
			t.Fatalf("go list: %v\n%s", err, out)
		}
		if got := strings.Contains(string(out), "\nmodernc.org/sqlite\n"); got != want {
			t.Errorf("with the tags %q the kit imports modernc.org/sqlite: %t, want %t", tags, got, want)
		}
	}
}

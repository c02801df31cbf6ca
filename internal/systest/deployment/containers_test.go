//go:build nightly

package deployment

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// container is a service of Compose, or a container of a pod.
type container struct {
	name  string
	image string
	args  []string
	env   map[string]string
	files map[string]string // the content of each mounted file, by its path
	port  int               // where the file expects the program to listen
}

func (b buildah) process(t *testing.T, c container) *exec.Cmd {
	t.Helper()
	args := []string{"run"}
	for name, value := range c.env {
		args = append(args, "--env", name+"="+value)
	}
	for path, content := range c.files {
		file := filepath.Join(t.TempDir(), "file")
		must(t, os.WriteFile(file, []byte(content), 0o644))
		must(t, os.Chmod(file, 0o644)) // whatever the umask is
		args = append(args, "--volume", file+":"+path+":ro")
	}
	name := b.do(t, "from", "--pull-never", "--name", rand.Text(), c.image)
	return b.command(slices.Concat(args, []string{name, "--"}, b.config(t, c.image).Entrypoint, c.args)...)
}

// finish runs a container that must end by itself without an error, and returns its output.
func (b buildah) finish(t *testing.T, c container) string {
	t.Helper()
	return output(t, b.process(t, c))
}

var listening = regexp.MustCompile(`(?:serving HTTP address=| on http://)(127\.0\.0\.1:\d+)[/\n]`)

// serve starts a container, and returns its URL. At the end of the test, SIGTERM must stop it without
// an error.
func (b buildah) serve(t *testing.T, c container) string {
	t.Helper()
	cmd := b.process(t, b.onLoopback(t, c))
	log := new(await.Buffer)
	cmd.Stdout, cmd.Stderr = log, log
	must(t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	t.Cleanup(func() {
		if len(ended) == 0 { // buildah would answer a signal by killing the program, so the program gets it directly
			syscall.Kill(lastDescendant(cmd.Process.Pid), syscall.SIGTERM)
		}
		if err := await.Receive(t, c.name+" stops", ended); err != nil || t.Failed() {
			t.Errorf("%s ended with %v:\n%s", c.name, err, log)
		}
	})
	var address []string
	await.That(t, c.name+" listens", func() bool {
		address = listening.FindStringSubmatch(log.String())
		return address != nil || len(ended) > 0
	})
	if address == nil {
		t.FailNow()
	}
	return "http://" + address[1]
}

// lastDescendant follows a chain of processes, each of which has started one other, to its end.
func lastDescendant(pid int) int {
	files, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		status, _ := os.ReadFile(file) // the process may have ended
		if strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", pid)) {
			if child, err := strconv.Atoi(filepath.Base(filepath.Dir(file))); err == nil {
				return lastDescendant(child)
			}
		}
	}
	return pid
}

// onLoopback checks that the program would listen on all interfaces, and on the declared port. It then
// gives it a free loopback port, because the containers share this machine's network.
func (b buildah) onLoopback(t *testing.T, c container) container {
	t.Helper()
	const free = "127.0.0.1:0"
	port := strconv.Itoa(c.port)
	if c.image == commandImage {
		at := slices.Index(c.args, "--listen") + 1
		if want := net.JoinHostPort("0.0.0.0", port); c.args[at] != want { // without a host, the command takes loopback
			t.Fatalf("%s has the arguments %q, want --listen %s", c.name, c.args, want)
		}
		c.args = slices.Replace(slices.Clone(c.args), at, at+1, free)
		return c
	}
	if _, replaced := c.env["LISTEN"]; replaced || !slices.Contains(b.config(t, c.image).Env, "LISTEN=:"+port) {
		t.Fatalf("%s: want LISTEN=:%s from the image", c.name, port)
	}
	c.env = maps.Clone(c.env)
	c.env["LISTEN"] = free
	return c
}

// checkGrace fails if the program could be killed before its stop has ended.
func checkGrace(t *testing.T, c container, grace time.Duration) {
	t.Helper()
	want := 15 * time.Second // the command gives its requests 10 seconds
	if c.image == shopImage {
		manual := regexp.MustCompile(`terminationGracePeriodSeconds: (\d+)`).FindStringSubmatch(doctest.Read(t, root+"/docs/guide/production.md"))
		if manual == nil || strings.Contains(doctest.Read(t, example+"/seambus.yaml"), "drain_timeout") {
			t.Fatal("want the grace period in production.md, and the default drain_timeout for which it holds")
		}
		want, _ = time.ParseDuration(manual[1] + "s")
	}
	if grace < want {
		t.Errorf("%s has %v to stop, want at least %v", c.name, grace, want)
	}
}

// database has the shop's own tables, and the two users of the page.
type database struct{ ownerURL, userURL string }

func newDatabase(t *testing.T) database {
	t.Helper()
	server := testlevel.Server(t, testlevel.PostgresVariable)
	name := "seambus_test_" + strings.ToLower(rand.Text())
	password := rand.Text()
	execute(t, server, fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", name, password))
	t.Cleanup(func() { execute(t, server, "DROP ROLE "+name) })
	execute(t, server, "CREATE DATABASE "+name)
	t.Cleanup(func() { execute(t, server, "DROP DATABASE "+name+" WITH (FORCE)") })

	u, err := url.Parse(server)
	must(t, err)
	u.Path = "/" + name
	db := database{ownerURL: u.String()}
	u.User = url.UserPassword(name, password)
	db.userURL = u.String()
	grants := doctest.Lines(doctest.Read(t, page), `ALTER DEFAULT PRIVILEGES`)
	execute(t, db.ownerURL, strings.ReplaceAll(grants, " TO shop;", " TO "+name+";")+doctest.Read(t, example+"/schema.sql"))
	return db
}

func execute(t *testing.T, url, statements string) {
	t.Helper()
	ctx := context.Background() // the test's context has ended in a cleanup
	conn, err := pgx.Connect(ctx, url)
	must(t, err)
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, statements)
	must(t, err)
}

// placeOrder places an order, and waits for its invoice.
func placeOrder(t *testing.T, shop string, db database) {
	t.Helper()
	answer, err := http.Post(shop+"/orders", "application/json", strings.NewReader(`{"cents": 990}`))
	must(t, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		t.Fatalf("the order got %s", answer.Status)
	}
	conn, err := pgx.Connect(t.Context(), db.ownerURL)
	must(t, err)
	defer conn.Close(t.Context())
	await.Success(t, "the invoice is written", func() error {
		return conn.QueryRow(t.Context(), `SELECT 1 FROM invoices WHERE cents = 990`).Scan(new(int))
	})
}

// awaitAnswer waits until url answers with the status, and with a body that contains text.
func awaitAnswer(t *testing.T, url string, status int, text string) {
	t.Helper()
	await.Success(t, url+" answers", func() error {
		answer, err := http.Get(url)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if answer.StatusCode != status || !strings.Contains(string(body), text) {
			return fmt.Errorf("want %d and %q, got %s: %s", status, text, answer.Status, body)
		}
		return err
	})
}

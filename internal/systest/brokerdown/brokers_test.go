//go:build unix

package brokerdown_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// broker is a kind of transport. Its URLs have a verb for the address.
type broker struct {
	scheme string
	start  func(t *testing.T) (address string)
	good   string
	wrong  string // the broker refuses it
	says   string // in the error of wrong
	// lazy is true if the transport first calls its broker to publish or to subscribe.
	lazy bool
}

var brokers = []broker{
	{
		scheme: "kafka", start: startKafka, says: "credentials",
		good:  "kafka://app:${env:RIGHT}@%s?tls=false&sasl.mechanism=plain&create.partitions=1",
		wrong: "kafka://app:${env:WRONG}@%s?tls=false&sasl.mechanism=plain",
	},
	{
		scheme: "watermill-kafka", start: startKafka, says: "watermill-kafka",
		good:  "watermill-kafka://app:${env:RIGHT}@%s?tls=false&sasl.mechanism=plain&create.partitions=1",
		wrong: "watermill-kafka://app:${env:WRONG}@%s?tls=false&sasl.mechanism=plain",
	},
	{
		scheme: "nats", start: startNATS, says: "Authorization Violation",
		good:  "nats://app:${env:RIGHT}@%s?tls=false&create.partitions=1",
		wrong: "nats://app:${env:WRONG}@%s?tls=false",
	},
	{
		scheme: "rabbitmq", start: findRabbitMQ, says: "NOT_ALLOWED",
		good:  "rabbitmq://" + rabbitUser + ":${env:RABBIT}@%s?tls=false&prefix=PREFIX&create=true",
		wrong: "rabbitmq://" + rabbitUser + ":${env:RABBIT}@%s?tls=false&vhost=missing",
	},
	{
		scheme: "sqs", start: findSQS, says: "does not exist", lazy: true,
		good:  "sqs://eu-central-1?endpoint=http://%s&sole_group=billing&long_poll=1s&prefix=PREFIX&create=true",
		wrong: "sqs://eu-central-1?endpoint=http://%s&sole_group=billing&prefix=PREFIX",
	},
	{
		scheme: "watermill-sqs", start: findSQS, says: "does not exist", lazy: true,
		good:  "watermill-sqs://eu-central-1?endpoint=http://%s&receivers=1&long_poll=1s&prefix=PREFIX&create=true",
		wrong: "watermill-sqs://eu-central-1?endpoint=http://%s&prefix=PREFIX",
	},
}

func onEachBroker(t *testing.T, test func(t *testing.T, b broker, server string)) {
	t.Helper()
	for _, b := range brokers {
		t.Run(b.scheme, func(t *testing.T) {
			t.Parallel()
			test(t, b, b.start(t))
		})
	}
}

func urlOf(pattern, address string) string {
	return strings.Replace(fmt.Sprintf(pattern, address), "PREFIX", fmt.Sprintf("down%016x-", rand.Uint64()), 1)
}

func startKafka(t *testing.T) string {
	t.Helper()
	return startCluster(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "app", "sesame"))
}

func startCluster(t *testing.T, opts ...kfake.Opt) string {
	t.Helper()
	cluster, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1))...)
	must(t, err)
	t.Cleanup(cluster.Close)
	return cluster.ListenAddrs()[0]
}

func startNATS(t *testing.T) string {
	t.Helper()
	return startNATSWith(t, "authorization {user: app, password: sesame}")
}

func startNATSWith(t *testing.T, settings string) string {
	t.Helper()
	program, dir := testlevel.Server(t, "SEAMBUS_TEST_NATS_SERVER"), t.TempDir()
	file, log := filepath.Join(dir, "conf"), filepath.Join(dir, "log")
	must(t, os.WriteFile(file, []byte(settings), 0o600))
	cmd := exec.CommandContext(t.Context(), program, "-c", file, "-a", "127.0.0.1", "-p", "-1", "-js", "-sd", dir, "-l", log)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	listening := regexp.MustCompile(`(?s)client connections on (\S+).*Server is ready`)
	var found [][]byte
	await.That(t, "NATS is ready", func() bool {
		text, _ := os.ReadFile(log)
		found = listening.FindSubmatch(text)
		return found != nil
	})
	return string(found[1])
}

var (
	rabbitLogin, rabbitAddress, _ = strings.Cut(strings.TrimPrefix(os.Getenv("SEAMBUS_TEST_RABBITMQ_URL"), "amqp://"), "@")
	rabbitUser, rabbitPassword, _ = strings.Cut(rabbitLogin, ":")
)

func findRabbitMQ(t *testing.T) string {
	t.Helper()
	testlevel.Server(t, "SEAMBUS_TEST_RABBITMQ_URL")
	return strings.TrimSuffix(rabbitAddress, "/")
}

func findSQS(t *testing.T) string {
	t.Helper()
	found := regexp.MustCompile(`fauxqs=http://([^,/]+)`).FindStringSubmatch(testlevel.Server(t, "SEAMBUS_TEST_SQS_ENDPOINT"))
	if found == nil {
		t.Fatal("SEAMBUS_TEST_SQS_ENDPOINT does not name fauxqs")
	}
	return found[1]
}

// outage is how a port behaves while its broker is away.
type outage string

const (
	closedPort outage = "closed port"
	hangsUp    outage = "proxy hangs up"
	silence    outage = "no answer"
)

// port is a proxy in front of a broker. It keeps its number while it is closed.
type port struct {
	address string
	listen  func()
	up      atomic.Bool
	onUp    context.CancelFunc
}

func newPort(t *testing.T, server string, kind outage) *port {
	t.Helper()
	syscall.ForkLock.RLock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	syscall.CloseOnExec(fd)
	syscall.ForkLock.RUnlock()
	must(t, err)
	socket := os.NewFile(uintptr(fd), "port")
	t.Cleanup(func() { _ = socket.Close() })
	must(t, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	name, err := syscall.Getsockname(fd)
	must(t, err)

	down, onUp := context.WithCancel(context.Background())
	t.Cleanup(onUp)
	p := &port{address: fmt.Sprint("127.0.0.1:", name.(*syscall.SockaddrInet4).Port), onUp: onUp}
	p.listen = sync.OnceFunc(func() {
		must(t, syscall.Listen(fd, 128))
		listener, err := net.FileListener(socket)
		must(t, err)
		t.Cleanup(func() { _ = listener.Close() })
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				go p.serve(down, conn, server, kind)
			}
		}()
	})
	if kind != closedPort {
		p.listen()
	}
	return p
}

func (p *port) serve(down context.Context, conn net.Conn, server string, kind outage) {
	defer conn.Close()
	if !p.up.Load() {
		if kind == silence {
			<-down.Done()
		}
		return
	}
	to, err := new(net.Dialer).DialContext(context.WithoutCancel(down), "tcp", server)
	if err != nil {
		return
	}
	go func() {
		defer to.Close()
		_, _ = io.Copy(to, conn)
	}()
	_, _ = io.Copy(conn, to)
}

// open ends the outage.
func (p *port) open() {
	p.up.Store(true)
	p.listen()
	p.onUp()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

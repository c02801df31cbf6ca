package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
)

// Unlike a service, the command does not wait for its broker.
func TestRelayFailsIfItsBrokerIsUnreachable(t *testing.T) {
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = conn.Close()
		}
	}()
	file := writeConfig(t, fmt.Sprintf("version: 1\ntransport: kafka://%s\ndatabases: {main: {url: \"sqlite://%s/x.db\"}}\noutboxes: {default: {}}\n",
		listener.Addr(), t.TempDir()))
	code, _, errOut := call(t, "relay", "--config", file)
	if code == 0 || strings.Contains(errOut, "relaying") || !strings.Contains(errOut, "no broker of") {
		t.Errorf("exit %d, want a failure that names the brokers: %s", code, errOut)
	}
}

func TestRelayThatIsInterruptedAtItsStartEndsCleanly(t *testing.T) {
	t.Parallel()
	file := writeConfig(t, fmt.Sprintf("version: 1\ntransport: kafka://%s\ndatabases: {main: {url: \"sqlite://%s/x.db\"}}\noutboxes: {default: {}}\n",
		cluster(t, "orders")[0], t.TempDir()))
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var errOut strings.Builder
	if code := run(ctx, []string{"relay", "--config", file}, io.Discard, &errOut); code != exitOK {
		t.Errorf("exit %d: %s", code, errOut.String())
	}
}

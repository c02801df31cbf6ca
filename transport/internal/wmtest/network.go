package wmtest

import (
	"errors"
	"net"
	"sync"
)

// Network is a dialer whose connections a test can cut.
type Network struct {
	mu      sync.Mutex
	open    []net.Conn
	cut     bool
	refused int
}

// Dial connects, unless the network is cut.
func (n *Network) Dial(network, address string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut {
		n.refused++
		return nil, errors.New("the network is cut")
	}
	c, err := net.Dial(network, address) //nolint:noctx // sarama's dialers get no context
	if err == nil {
		n.open = append(n.open, c)
	}
	return c, err
}

// Cut closes all connections and refuses new ones.
func (n *Network) Cut() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.open {
		_ = c.Close()
	}
	n.open, n.cut = nil, true
}

// Refused reports whether a call of Dial has met a cut.
func (n *Network) Refused() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.refused > 0
}

// Restore ends a cut.
func (n *Network) Restore() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = false
}

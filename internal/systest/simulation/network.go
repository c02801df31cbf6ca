package simulation

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/systest/model"
)

// serverNotices is when the server ends the session of a silent connection at the latest. Its locks must not
// outlast the patience of producers and operators.
const serverNotices = 8 * time.Second

// network carries the connections of one process to its database server, over loopback. It can lose or
// silence a single one, or refuse all. A nil network has no connections.
type network struct {
	p        *process
	listener net.Listener
	pairing  sync.Mutex // held from a dial to its accept

	mu     sync.Mutex
	wires  []*wire // that the driver has not closed
	armed  *cut
	cuts   int // so far
	closed bool
	broken bool // it refuses new connections
}

// wire is one connection.
type wire struct {
	client, server net.Conn // the network's ends
	statements     preparedStatements
	lent           atomic.Int64 // when the pool last gave it to a user
	listens        atomic.Bool
	failed         atomic.Bool // it forwards nothing
}

// clientEnd is the driver's end of a wire.
type clientEnd struct {
	*net.TCPConn

	wire    *wire
	network *network
}

// RemoteAddr is where pgx sends its cancel requests.
func (c *clientEnd) RemoteAddr() net.Addr { return c.wire.server.RemoteAddr() }

func (c *clientEnd) Close() error {
	n := c.network
	n.mu.Lock()
	defer n.mu.Unlock()
	n.wires = slices.DeleteFunc(n.wires, func(x *wire) bool { return x == c.wire })
	return c.TCPConn.Close()
}

func newNetwork(p *process) *network {
	l, err := new(net.ListenConfig).Listen(p.world.ctx, "tcp", "127.0.0.1:0")
	p.world.must(err)
	return &network{p: p, listener: l}
}

func (n *network) dial(ctx context.Context, protocol, address string) (net.Conn, error) {
	server, err := new(net.Dialer).DialContext(ctx, protocol, address)
	if err != nil {
		return nil, err
	}
	near, far, err := n.pair()
	if err != nil {
		return nil, errors.Join(err, server.Close())
	}
	x := &wire{client: far, server: server}
	x.lend()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		x.close()
		return nil, errors.Join(errDead, near.Close())
	}
	if n.broken {
		x.close()
		_ = near.Close() // the refusal is the error
		return nil, &net.OpError{Op: "dial", Net: protocol, Err: syscall.ECONNREFUSED}
	}
	n.wires = append(n.wires, x)
	n.p.world.wires.Go(func() { x.carry(x.client, x.server, func(data []byte) { n.sends(x, data) }) })
	n.p.world.wires.Go(func() { x.carry(x.server, x.client, func([]byte) {}) })
	return &clientEnd{near.(*net.TCPConn), x, n}, nil
}

// pair returns the two ends of a new connection.
func (n *network) pair() (near, far net.Conn, err error) {
	n.pairing.Lock()
	defer n.pairing.Unlock()
	if near, err = new(net.Dialer).DialContext(n.p.world.ctx, "tcp", n.listener.Addr().String()); err != nil {
		return nil, nil, err
	}
	if far, err = n.listener.Accept(); err != nil {
		return nil, nil, errors.Join(err, near.Close())
	}
	return near, far, nil
}

// carry forwards one direction. If the wire has failed, neither side learns that the other one has closed it.
func (x *wire) carry(from, to net.Conn, see func(data []byte)) {
	buf := make([]byte, 1<<15)
	for {
		n, err := from.Read(buf)
		if err == nil {
			see(buf[:n])
		}
		if err == nil && !x.failed.Load() {
			_, err = to.Write(buf[:n])
		}
		if err != nil {
			break
		}
	}
	if !x.failed.Load() {
		x.close()
	}
}

func (x *wire) close() { _, _ = x.client.Close(), x.server.Close() } // they may be closed already

// lend notes that the pool gives the connection to a user. x may be nil.
func (x *wire) lend() {
	if x != nil {
		x.lent.Store(time.Now().UnixNano())
	}
}

// sends carries out the armed cut if data is what it waits for.
func (n *network) sends(x *wire, data []byte) {
	text := string(data)
	if n.p.world.dialect == dialect.Postgres {
		text = strings.Join(x.statements.in(data), "; ")
	}
	if strings.HasPrefix(text, "LISTEN") {
		x.listens.Store(true)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.armed
	if c == nil || x.failed.Load() || !c.hits(x, text) {
		return
	}
	if c.Skip--; c.Skip >= 0 {
		return
	}
	if x.failed.Store(true); c.Arrives {
		_, _ = x.server.Write(data) // the server may have closed the connection
	}
	n.fail(x, c)
}

// arm replaces the cut that waits for its connection. With nil, none waits.
func (n *network) arm(c *cut) {
	if n == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.armed = c
	listener := slices.IndexFunc(n.wires, func(x *wire) bool { return x.listens.Load() && !x.failed.Load() })
	if c != nil && c.Target == theListener && listener >= 0 { // it seldom sends
		n.fail(n.wires[listener], c)
	}
}

// refuse ends all connections and refuses new ones, or accepts them again.
func (n *network) refuse(all bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.broken = all; !all {
		return
	}
	for _, x := range n.wires {
		n.fail(x, &cut{Target: "all"})
	}
}

// fail ends both sides of a wire after the silence of c. The caller holds the lock.
func (n *network) fail(x *wire, c *cut) {
	w := n.p.world
	n.armed = nil
	n.cuts++
	x.failed.Store(true)
	w.disturb(model.Disturbance{What: n.p.name + ": " + c.describe(), Connection: true})
	for end, after := range map[net.Conn]time.Duration{x.client: c.Silence, x.server: min(c.Silence, serverNotices)} {
		w.wires.Go(func() {
			select {
			case <-time.After(after):
			case <-w.over:
			}
			_ = end.Close() // a crash may have closed it
		})
	}
}

// faults returns the number of cuts so far, and how many of their connections the driver still has.
func (n *network) faults() (cuts, unnoticed int) {
	if n == nil {
		return 0, 0
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, x := range n.wires {
		if x.failed.Load() {
			unnoticed++
		}
	}
	return n.cuts, unnoticed
}

// close ends all connections, as the end of a process does. The server does not learn it for silent ones.
func (n *network) close() {
	if n == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	_ = n.listener.Close() // fails the second time
	for _, x := range n.wires {
		if x.failed.Load() {
			_ = x.client.Close() // as above
		} else {
			x.close()
		}
	}
}

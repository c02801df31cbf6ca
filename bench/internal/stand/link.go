package stand

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Link is the network between the program and a database server. It counts round trips, and makes each of
// them longer by Delay.
type Link struct {
	Delay time.Duration
	trips atomic.Int64
	slept atomic.Int64
	bytes atomic.Int64
	ports sync.Map // the local port of each connection
}

// Trips returns the number of round trips on all connections.
func (l *Link) Trips() int64 { return l.trips.Load() }

// Received returns the number of bytes that the server has sent.
func (l *Link) Received() int64 { return l.bytes.Load() }

// Slept returns the sum of all delays. A sleep lasts longer than Delay, above all if the processors are busy.
func (l *Link) Slept() time.Duration { return time.Duration(l.slept.Load()) }

func (l *Link) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if local, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		l.ports.Store(local.Port, true)
	}
	return &linked{Conn: conn, link: l}, nil
}

type linked struct {
	net.Conn

	link  *Link
	asked atomic.Bool // the client has written, and has not read an answer yet
}

// Write begins a round trip, unless the client still waits for an answer.
func (c *linked) Write(p []byte) (int, error) {
	if !c.asked.Swap(true) {
		c.link.trips.Add(1)
		c.link.delay()
	}
	return c.Conn.Write(p)
}

func (l *Link) delay() {
	if l.Delay > 0 {
		began := time.Now()
		time.Sleep(l.Delay)
		l.slept.Add(int64(time.Since(began)))
	}
}

// Read ends a round trip.
func (c *linked) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.asked.Store(false)
		c.link.bytes.Add(int64(n))
	}
	return n, err
}

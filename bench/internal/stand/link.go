package stand

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// Link is the network between the program and a database server. It counts round trips, and makes each of
// them longer by Delay.
type Link struct {
	Delay time.Duration
	trips atomic.Int64
}

// Trips returns the number of round trips on all connections.
func (l *Link) Trips() int64 { return l.trips.Load() }

func (l *Link) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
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
		time.Sleep(c.link.Delay)
	}
	return c.Conn.Write(p)
}

// Read ends a round trip.
func (c *linked) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.asked.Store(false)
	}
	return n, err
}

package stand

import (
	"bytes"
	"context"
	"net"
	"time"
)

// Distance is the time that the network adds to each round trip to a broker. Unlike [Link], it does
// not block the writer, so a client can have several requests under way on one connection.
type Distance time.Duration

// DialContext opens a connection whose writes arrive after d.
func (d Distance) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c := &distant{Conn: conn, delay: time.Duration(d), underWay: make(chan packet, 1024)}
	c.open, c.end = context.WithCancel(context.WithoutCancel(ctx))
	go c.deliver()
	return c, nil
}

// Dial is DialContext for sarama.
func (d Distance) Dial(network, address string) (net.Conn, error) {
	return d.DialContext(background, network, address)
}

type distant struct {
	net.Conn

	delay    time.Duration
	underWay chan packet
	open     context.Context
	end      context.CancelFunc
}

type packet struct {
	data []byte
	due  time.Time
}

// Write returns before p arrives.
func (c *distant) Write(p []byte) (int, error) {
	if c.open.Err() != nil {
		return 0, net.ErrClosed
	}
	select {
	case c.underWay <- packet{bytes.Clone(p), time.Now().Add(c.delay)}:
		return len(p), nil
	case <-c.open.Done():
		return 0, net.ErrClosed
	}
}

func (c *distant) deliver() {
	for {
		select {
		case p := <-c.underWay:
			time.Sleep(time.Until(p.due))
			if _, err := c.Conn.Write(p.data); err != nil {
				_ = c.Close()
			}
		case <-c.open.Done():
			return
		}
	}
}

// SetWriteDeadline does nothing, because a deadline of Write must not apply to the later delivery.
func (*distant) SetWriteDeadline(time.Time) error { return nil }

// SetDeadline sets only the deadline of Read.
func (c *distant) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// Close drops what is under way.
func (c *distant) Close() error {
	c.end()
	return c.Conn.Close()
}

package stand

import (
	"context"
	"io"
	"net"
	"net/url"
)

// Through returns d as other processes reach it through l, which then counts their round trips. The
// proxy stops accepting connections when d is closed.
func (d *Database) Through(ctx context.Context, l *Link) (*Database, error) {
	u, err := url.Parse(d.DSN)
	if err != nil {
		return nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	d.open = append(d.open, listener)
	server := u.Host
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go l.forward(ctx, client, server)
		}
	}()
	u.Host = listener.Addr().String()
	return &Database{Service: d.Service, Driver: d.Driver, DSN: u.String()}, nil
}

// forward copies in both directions until one side closes its connection.
func (l *Link) forward(ctx context.Context, client net.Conn, address string) {
	defer func() { _ = client.Close() }()
	server, err := l.dial(ctx, "tcp", address)
	if err != nil {
		return // the client reports the closed connection
	}
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}

package reach

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"time"
)

// Kafka returns the error of call, marked if the brokers cannot be reached. It may call twice.
//
// A closed connection has two meanings. A broker closes it if TLS or SASL do not fit, and a proxy
// closes it if its broker is down. So Kafka then finds out whether a broker is at the address.
func Kafka(ctx context.Context, brokers []string, call func() error) error {
	err := call()
	if hungUp(err) && slices.ContainsFunc(brokers, func(address string) bool { return isBroker(ctx, address) }) {
		err = call() // the broker may have come back just now
		if hungUp(err) {
			return err
		}
	}
	if silent(err) {
		return Mark(err)
	}
	return err
}

// probeTimeout limits the questions to one address.
const probeTimeout = 5 * time.Second

// isBroker reports whether a broker answers at address, with or without TLS.
func isBroker(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	secure := &tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // it sends only apiVersions, and trusts no data
	return answers(ctx, new(net.Dialer).DialContext, address) || answers(ctx, secure.DialContext, address)
}

// apiVersions is the request that a broker answers without a login. Its fields are the length, the
// key 18, the version 0, a correlation id, and an empty client id.
var apiVersions = []byte{0, 0, 0, 10, 0, 18, 0, 0, 's', 'e', 'a', 'm', 0, 0}

func answers(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), address string) bool {
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return false
	}
	hangUp := func() { _ = conn.Close() }
	defer hangUp()
	defer context.AfterFunc(ctx, hangUp)()
	if _, err := conn.Write(apiVersions); err != nil {
		return false
	}
	var head [8]byte // the length and the correlation id
	_, err = io.ReadFull(conn, head[:])
	return err == nil && bytes.Equal(head[4:], apiVersions[8:12])
}

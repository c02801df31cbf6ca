package reach

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"time"
)

// Dial connects to a broker as the transport's client does, with its TLS and its proxy.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Kafka returns the error of call, marked if the brokers cannot be reached. It may call twice.
//
// A closed connection has two meanings. A broker closes it if TLS or SASL do not fit, and a proxy
// closes it if its broker is down. So Kafka then finds out whether a broker is at the address.
func Kafka(ctx context.Context, dial Dial, brokers []string, call func() error) error {
	err := call()
	if hungUp(err) && slices.ContainsFunc(brokers, func(address string) bool { return isBroker(ctx, dial, address) }) {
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

// isBroker reports whether a broker answers at address, also if only one of the two sides uses TLS.
func isBroker(ctx context.Context, dial Dial, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", address)
	if err == nil {
		return answers(ctx, conn) || wantsTLS(ctx, dial, address)
	}
	if !hungUp(err) {
		return false
	}
	// The other side has ended the handshake of TLS, as a broker without TLS does.
	conn, err = new(net.Dialer).DialContext(ctx, "tcp", address)
	return err == nil && answers(ctx, conn)
}

// apiVersions is the request that a broker answers without a login. Its fields are the length, the
// key 18, the version 0, a correlation id, and an empty client id.
var apiVersions = []byte{0, 0, 0, 10, 0, 18, 0, 0, 's', 'e', 'a', 'm', 0, 0}

// answers reports whether the other side answers apiVersions. It closes conn.
func answers(ctx context.Context, conn net.Conn) bool {
	hangUp := func() { _ = conn.Close() }
	defer hangUp()
	defer context.AfterFunc(ctx, hangUp)()
	if _, err := conn.Write(apiVersions); err != nil {
		return false
	}
	var head [8]byte // the length and the correlation id
	_, err := io.ReadFull(conn, head[:])
	return err == nil && bytes.Equal(head[4:], apiVersions[8:12])
}

// wantsTLS reports whether the other side answers a handshake of TLS on a connection of dial. An
// unknown certificate and an alert are answers too. If dial already uses TLS, no answer comes.
func wantsTLS(ctx context.Context, dial Dial, address string) bool {
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	host, _, _ := net.SplitHostPort(address)
	err = tls.Client(conn, &tls.Config{ServerName: host}).HandshakeContext(ctx)
	_, badCertificate := errors.AsType[*tls.CertificateVerificationError](err)
	op, ok := errors.AsType[*net.OpError](err)
	alert := ok && op.Op == "remote error"
	return err == nil || badCertificate || alert
}

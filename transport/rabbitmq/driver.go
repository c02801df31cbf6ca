package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/transport"
)

// Settings configures the RabbitMQ transport; see [transport.Settings]. Start from [Defaults].
type Settings struct {
	Servers         []string          `config:"servers,host,required" doc:"Addresses of one or more nodes of a cluster, host:port each."`
	User            string            `config:"user,user" doc:"Log in as this user, with password. Default: the name in tls.cert, or else guest."`
	Password        transport.Secret  `config:"password,password" doc:"The user's password."`
	VHost           string            `config:"vhost,path" doc:"The virtual host. In a URL it is the path."`
	TLS             *TLSSettings      `config:"tls" off:"NoTLS" doc:"Connect with TLS. true trusts the system's certificate authorities. A password requires this setting; false sends it in clear text, as amqp:// does. Default: no TLS."`
	Prefix          string            `config:"prefix" doc:"Prefix for exchange and queue names, for example staging-, so that several environments can share one virtual host. It is not added to the names in topics and groups."`
	Topics          map[string]string `config:"topics" doc:"Maps topics to exchange names. An existing exchange must have the type fanout or topic. Default: the prefix followed by the topic."`
	Groups          map[string]string `config:"groups" doc:"Maps topic/group to queue names; the group alone is enough if it reads only one topic. Default: the prefix followed by <topic>_<group>."`
	Create          bool              `config:"create" doc:"Create missing exchanges, queues and bindings. Default: a missing exchange or queue is an error."`
	Management      string            `config:"management" doc:"URL of the management API, for example https://mq:15671. Requests use the same user and tls settings. Default: the lag and the policies are unknown."`
	Retention       time.Duration     `config:"retention" min:"0s" doc:"The message-ttl that a policy sets on the queues, for example 14d. seambus check then accepts that policy, although it deletes events that wait longer. Default: check rejects such a policy."`
	MaxMessageBytes int               `config:"max_message_bytes,size" min:"1000B" max:"512MiB" doc:"Maximum message size, including payload and headers. It must not exceed the broker's max_message_size."`

	// NoTLS allows sending a password without TLS. In the config file, use tls: false.
	NoTLS bool
}

// TLSSettings configures TLS. The files are reread for each new connection, so certificates can be
// rotated without a restart.
type TLSSettings struct {
	CA         string `config:"ca" doc:"PEM file of the certificate authorities to trust. Default: the system's."`
	Cert       string `config:"cert" doc:"PEM file of this client's certificate."`
	Key        string `config:"key" doc:"PEM file of this client's private key."`
	ServerName string `config:"server_name" doc:"Name in the servers' certificates. Default: the server's host name."`
}

var _ interface {
	transport.Checker
	transport.Creator
	transport.Examiner
	transport.NeedsChecker
	transport.Promiser
	transport.URLReader
} = (*Settings)(nil)

// Driver enables RabbitMQ in the config file, as a rabbitmq://host:port,host:port URL, a standard
// amqp:// or amqps:// URL, or a rabbitmq block. Pass it to config.WithDrivers.
//
// amqp:// implies tls: false and defaults to port 5672; amqps:// uses TLS and port 5671. In all
// three schemes, the path is the virtual host. An empty path, / and /%2F all select the virtual
// host /.
//
// The topics and groups settings have no environment variables, so add them to the URL, as in
// ?topics.orders=Shop.Events&groups.orders/billing=Invoices. The prefix is not added to these
// names. If a group reads only one topic, you can shorten orders/billing to billing.
//
// The standard AMQP URL parameters are treated as follows:
//
//   - cacertfile, certfile, keyfile and server_name_indication set tls.ca, tls.cert, tls.key and
//     tls.server_name. They require amqps://.
//   - verify must be verify_peer.
//   - auth_mechanism must be external with a certificate and no user, and otherwise plain.
//   - heartbeat, connection_timeout, channel_max and frame_max are ignored. Seambus uses a
//     10-second heartbeat, tries the next server after 3 seconds, and accepts the broker's limits.
//   - fail_if_no_peer_cert is rejected, because it is a server-side setting.
//
// Files that contain secrets are reread for each connection. If neither user nor tls.cert is set,
// the client logs in as guest. A process opens one connection per subscription, one for publishing,
// and one for other requests.
func Driver() transport.Settings { return Defaults() }

// Defaults returns the default settings for these servers.
func Defaults(servers ...string) *Settings {
	return &Settings{Servers: servers, VHost: "/", MaxMessageBytes: 1 << 20}
}

// Scheme returns "rabbitmq".
func (*Settings) Scheme() string { return "rabbitmq" }

// Capabilities returns the capabilities of a transport with these settings.
func (s *Settings) Capabilities() transport.Capabilities {
	return transport.Capabilities{
		Name: "rabbitmq", Durable: true, MaxDelay: maxDelay, LongDelay: longDelay, LagDelay: countDelay,
		Limits: transport.Limits{MessageBytes: s.MaxMessageBytes},
	}
}

// KeepsUnread reports whether queues keep messages without a time limit, which is the case unless
// Retention is set. seambus check then warns that the objects in a payload store are never deleted.
func (s *Settings) KeepsUnread() bool { return s.Retention == 0 }

// Locate returns the queue of a group.
func (s *Settings) Locate(topic, group string) string { return "queue " + s.queue(topic, group) }

// Check validates the settings without connecting, and reports all problems together. Its errors
// omit addresses, which may contain a password.
func (s *Settings) Check() error {
	var errs []error
	check := func(ok bool, key, problem, remedy string) {
		if !ok {
			errs = append(errs, &transport.SettingError{Key: key, Problem: problem, Remedy: remedy})
		}
	}
	check(len(s.Servers) > 0, "servers", "is empty", "specify a server as host:port")
	for i, server := range s.Servers {
		host, port, _ := net.SplitHostPort(server)
		isNumber := port != "" && strings.Trim(port, "0123456789") == ""
		check(host != "" && isNumber && !strings.ContainsAny(server, "@/, "), "servers", fmt.Sprintf("entry %d is not host:port", i+1), "use a value such as localhost:5672")
	}
	check((s.User == "") == (s.Password.Reveal() == ""), "password", "user and password must be set together", "set both")
	check(s.Password.Reveal() == "" || s.TLS != nil || s.NoTLS,
		"tls", "is missing, so the password would not be encrypted", "set tls: true, or tls: false to send it in clear text")
	check(s.VHost != "" && len(s.VHost) <= maxName, "vhost", fmt.Sprintf("has %d bytes", len(s.VHost)), "specify a virtual host, such as /")
	check(s.TLS == nil || (s.TLS.Cert == "") == (s.TLS.Key == ""), "tls", "a client certificate requires both cert and key", "set both cert and key")
	check(s.Prefix == "" || validName(s.Prefix), "prefix", fmt.Sprintf("is %.80q", s.Prefix), nameRemedy)
	check(s.Retention >= 0, "retention", fmt.Sprint("is ", s.Retention), "set the message-ttl of the policy, such as 14d")
	check(s.MaxMessageBytes >= 1000, "max_message_bytes", fmt.Sprint("is ", s.MaxMessageBytes), "set 1000B or more")
	if s.Management != "" {
		u, err := url.Parse(s.Management)
		isURL := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && !strings.ContainsAny(s.Management, "@?#")
		check(isURL, "management", "is not an HTTP URL without credentials and a query", "use a value such as https://mq:15671")
		check(s.TLS == nil || !isURL || u.Scheme == "https", "management", "would send the password unencrypted, although tls is set", "use https")
		check(!s.logsInWithCertificate(), "management", "does not support certificate authentication", "set user and password")
	}
	errs = append(errs, checkListed("topics", s.Topics), checkListed("groups", s.Groups))
	return errors.Join(errs...)
}

func (s *Settings) logsInWithCertificate() bool {
	return s.User == "" && s.TLS != nil && s.TLS.Cert != ""
}

// CheckNeeds returns an error for each name that RabbitMQ does not accept, and for subscriptions that
// would share a queue. See [transport.NeedsChecker].
func (s *Settings) CheckNeeds(needs transport.Needs) error {
	var errs []error
	exchanges := make(map[string]string)
	for _, topic := range needs.Topics() {
		name := s.exchange(topic)
		errs = append(errs, checkName("exchange", name))
		if other, taken := exchanges[name]; taken {
			errs = append(errs, fmt.Errorf("topics %q and %q would share exchange %q: give each its own name in topics", other, topic, name))
		}
		exchanges[name] = topic
	}
	topics := make(map[string]string)
	for _, q := range s.queues(needs) {
		errs = append(errs, checkName("queue", q.name))
		if other, taken := topics[q.name]; taken && other != q.topic {
			errs = append(errs, sharedQueueError(q, other))
		}
		topics[q.name] = q.topic
	}
	return errors.Join(errs...)
}

// Open connects to the broker. It returns an error if a topic that the program publishes to has no
// exchange, or if a dead-letter topic has no queue. needs may be the zero value.
func (s *Settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	t, err := s.connect(ctx, needs)
	if err != nil {
		return nil, fmt.Errorf("rabbitmq: %w", err)
	}
	if needs.Found != nil {
		needs.Found("the broker answers")
	}
	exchanges := inParallel(needs.Publishes, func(topic string) error { return t.ensureExchange(ctx, topic) })
	forDeadLetters := slices.DeleteFunc(s.queues(needs), func(q queue) bool { return !q.dead || needs.ReadOnly })
	queues := inParallel(forDeadLetters, func(q queue) error {
		_, err := t.ensureQueue(ctx, q)
		return err
	})
	if err := errors.Join(append(exchanges, queues...)...); err != nil {
		return nil, fmt.Errorf("rabbitmq: %w", errors.Join(err, t.Close()))
	}
	return t, nil
}

package nats

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	natsgo "github.com/nats-io/nats.go"

	"github.com/seambus/seambus/transport"
)

// Settings configures the NATS JetStream transport; see [transport.Settings]. Start from
// [Defaults].
type Settings struct {
	Servers         []string         `config:"servers,host,required" doc:"Addresses of one or more servers, host:port each."`
	User            string           `config:"user,user" doc:"Log in as this user, with password."`
	Password        transport.Secret `config:"password,password" doc:"The user's password."`
	Token           transport.Secret `config:"token" doc:"Log in with this token."`
	Credentials     string           `config:"credentials" doc:"Log in with this .creds file, which contains a user's JWT and NKey seed."`
	TLS             *TLSSettings     `config:"tls" off:"NoTLS" doc:"Require TLS. true trusts the system's certificate authorities. false uses TLS only if the server requires it, and otherwise sends a password or token in clear text. Default: true with a password or token, otherwise false."`
	Create          *StreamSettings  `config:"create" doc:"Create missing streams and the key-value bucket for groups. Default: a missing one is an error."`
	Prefix          string           `config:"prefix" doc:"Prefix for topic names on the server, for example staging-, so that several environments can share one account."`
	Lease           time.Duration    `config:"lease" min:"1s" max:"1h" doc:"How long a crashed member's partitions wait before they are reassigned. It also limits how long handlers may take to finish when a partition moves."`
	MaxMessageBytes int              `config:"max_message_bytes,size" min:"1000B" max:"64MiB" doc:"Maximum message size, including payload and headers. It must not exceed the server's max_payload."`
	MaxWaiting      int              `config:"max_waiting" min:"1" doc:"Maximum number of unfinished messages per partition in this process. At this limit, or at 8 MiB, the partition is paused until some are finished. If it is not set, read_ahead may pause the partition earlier."`

	// CloudEventsPrefix is "ce_" or "ce-". Empty means "ce_".
	CloudEventsPrefix string `config:"cloudevents_prefix" enum:"ce_|ce-" doc:"Prefix of the CloudEvents headers in published messages. Set ce- for consumers that use the CloudEvents NATS binding, after all Seambus consumers of these topics have been upgraded to a version with this setting. Both prefixes are always read."`

	// NoTLS allows sending a password or token without TLS. In the config file, use tls: false.
	NoTLS bool
	// ClientOptions are applied after the options that the other settings imply.
	ClientOptions []natsgo.Option
}

// StreamSettings configures the streams that the transport creates.
type StreamSettings struct {
	Partitions int           `config:"partitions" min:"0" max:"64" doc:"Partitions of a new stream, which limit the number of active members per group. This cannot be changed later. 0 means 16."`
	Replicas   int           `config:"replicas" min:"0" max:"5" doc:"Replicas of a new stream or bucket. 0 means 3 in a cluster, otherwise 1."`
	Retention  time.Duration `config:"retention" min:"0s" doc:"How long a new stream retains messages, whether or not they were handled. 0 means 7d."`
}

const (
	defaultPartitions = 16
	defaultRetention  = 7 * 24 * time.Hour
	maxPartitions     = 64
)

// Driver enables NATS in the config file, either as a nats://host:port,host:port URL or as a nats
// block. Pass it to config.WithDrivers.
func Driver() transport.Settings { return Defaults() }

// Defaults returns the default settings for these servers.
func Defaults(servers ...string) *Settings {
	return &Settings{Servers: servers, Lease: 15 * time.Second, MaxMessageBytes: 1 << 20, MaxWaiting: defaultMaxWaiting, CloudEventsPrefix: metadataPrefix}
}

// Scheme returns "nats".
func (*Settings) Scheme() string { return "nats" }

// Capabilities returns the capabilities of a transport with these settings.
func (s *Settings) Capabilities() transport.Capabilities {
	return transport.Capabilities{
		Name: "nats", Durable: true, MaxDelay: maxDelay, LongDelay: longDelay,
		Limits: transport.Limits{MessageBytes: s.MaxMessageBytes, Size: s.size},
	}
}

// Locate returns the topic's stream and the group's entry in the key-value bucket.
func (s *Settings) Locate(topic, group string) string {
	return fmt.Sprintf("stream %s, key %s in bucket %s", s.streamName(topic), s.groupKey(topic, group), bucketName)
}

// Names returns the subjects of topics; see [transport.Namer].
func (s *Settings) Names() (topics, groups map[string]string) {
	return map[string]string{"*": "seambus." + token(s.Prefix) + "*.>"}, nil
}

// Check validates the settings without connecting, and reports all problems together.
func (s *Settings) Check() error {
	var errs []error
	check := func(ok bool, key, problem, remedy string) {
		if !ok {
			errs = append(errs, &transport.SettingError{Key: key, Problem: problem, Remedy: remedy})
		}
	}
	check(len(s.Servers) > 0, "servers", "is empty", "specify a server as host:port")
	for i, server := range s.Servers { // the value is not shown, because it may be a URL with a password
		host, port, _ := net.SplitHostPort(server)
		check(host != "" && port != "" && !strings.ContainsAny(server, "@/, "), "servers", fmt.Sprintf("entry %d is not host:port", i+1), "use a value such as localhost:4222")
	}
	logins := slices.DeleteFunc([]string{s.User, s.Token.Reveal(), s.Credentials}, func(v string) bool { return v == "" })
	check(len(logins) <= 1, "", "specifies more than one authentication method", "keep one of user, token and credentials")
	check((s.User == "") == (s.Password.Reveal() == ""), "password", "user and password must be set together", "set both")
	check(s.TLS == nil || (s.TLS.Cert == "") == (s.TLS.Key == ""), "tls", "a client certificate requires both cert and key", "set both cert and key")
	check(s.Prefix == "" || validName.MatchString(s.Prefix), "prefix", fmt.Sprintf("is %.80q", s.Prefix), nameRemedy)
	check(s.Lease >= time.Second, "lease", fmt.Sprint("is ", s.Lease), "set 1s or more")
	check(s.MaxMessageBytes >= 1000, "max_message_bytes", fmt.Sprint("is ", s.MaxMessageBytes), "set 1000B or more")
	check(s.MaxWaiting >= 1, "max_waiting", fmt.Sprint("is ", s.MaxWaiting), "set 1 or more")
	check(slices.Contains([]string{"", metadataPrefix, bindingPrefix}, s.CloudEventsPrefix), "cloudevents_prefix", fmt.Sprintf("is %.20q", s.CloudEventsPrefix), "set ce_ or ce-")
	if c := s.Create; c != nil {
		check(c.Partitions >= 0 && c.Partitions <= maxPartitions, "create.partitions", fmt.Sprint("is ", c.Partitions), "set 1 to 64")
		check(c.Retention == 0 || c.Retention >= time.Second, "create.retention", fmt.Sprint("is ", c.Retention), "set 1s or more")
	}
	return errors.Join(errs...)
}

// Open connects to the servers. It returns an error if a topic that the program publishes to has no
// usable stream. needs may be the zero value.
func (s *Settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	t, err := s.connect(ctx, needs)
	if err != nil {
		return nil, fmt.Errorf("nats: %w", err)
	}
	if needs.Found != nil {
		needs.Found("the server answers")
	}
	for _, topic := range slices.Concat(needs.Publishes, needs.DeadLetters) {
		_, failed := t.ensureStream(ctx, topic)
		err = errors.Join(err, t.reach(failed))
	}
	if err != nil {
		return nil, fmt.Errorf("nats: %w", errors.Join(err, t.Close()))
	}
	return t, nil
}

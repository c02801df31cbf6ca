package rabbitmq

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

// tlsKeys are the keys for the parameters of an AMQP URI that set up TLS.
var tlsKeys = map[string]string{
	"cacertfile": "tls.ca", "certfile": "tls.cert", "keyfile": "tls.key", "server_name_indication": "tls.server_name",
}

// tuningParameters are the parameters of an AMQP URI that are accepted and have no effect. Other timeouts
// depend on [heartbeat] and [dialTimeout], and the limits are those of the broker.
var tuningParameters = []string{"heartbeat", "connection_timeout", "channel_max", "frame_max"}

// URLSchemes returns amqp and amqps. See [transport.URLReader].
func (*Settings) URLSchemes() []string { return []string{"amqp", "amqps"} }

// ReadURL converts an AMQP URI to settings. It ignores tuning parameters such as heartbeat, and
// rejects other parameters that would have no effect. See [transport.URLReader].
func (*Settings) ReadURL(u *url.URL) (url.Values, error) {
	keys := make(url.Values)
	var servers []string
	var uri amqp.URI
	for host := range strings.SplitSeq(u.Host, ",") {
		var err error
		if uri, err = amqp.ParseURI((&url.URL{Scheme: u.Scheme, Host: host, Path: u.Path}).String()); err != nil {
			return nil, errors.New("has an invalid host or port: use a value such as mq or mq:5672") // err quotes the URL
		}
		servers = append(servers, net.JoinHostPort(uri.Host, strconv.Itoa(uri.Port)))
	}
	keys.Set("servers", strings.Join(servers, ","))
	if uri.Vhost != "/" {
		keys.Set("vhost", uri.Vhost)
	}
	secure := uri.Scheme == "amqps"
	if secure {
		keys.Set("tls", "true")
	}

	var errs []error
	refuse := func(name, why, remedy string) {
		errs = append(errs, fmt.Errorf("has the parameter %s, but %s: %s", name, why, remedy))
	}
	query := u.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		key, forTLS := tlsKeys[name]
		switch values := query[name]; {
		case slices.Contains(tuningParameters, name):
			if _, err := strconv.ParseUint(values[0], 10, 64); err != nil {
				refuse(name, "its value is not a whole number of 0 or more", "use only digits, or remove this parameter")
			}
		case name == "fail_if_no_peer_cert":
			refuse(name, "it is a server-side setting", "remove this parameter")
		case (forTLS || name == "verify") && !secure:
			refuse(name, "amqp:// has no TLS", "write amqps://")
		case name == "verify":
			if !slices.Equal(values, []string{"verify_peer"}) {
				refuse(name, "Seambus always verifies the server", "use verify=verify_peer, and specify a private certificate authority in cacertfile")
			}
		case forTLS:
			keys[key] = append(keys[key], values...)
		case name != "auth_mechanism":
			keys[name] = append(keys[name], values...)
		}
	}
	if !secure && !keys.Has("tls") {
		keys.Set("tls", "false") // a key such as tls.ca replaces it
	}
	mechanism := "plain"
	if keys.Has("tls.cert") && u.User == nil && !keys.Has("user") {
		mechanism = "external"
	}
	allowed := query["auth_mechanism"]
	if len(allowed) > 0 && !slices.ContainsFunc(allowed, func(m string) bool { return strings.EqualFold(m, mechanism) }) {
		refuse("auth_mechanism", "this URL logs in with "+mechanism, "use plain with a user and a password, or external with certfile and no user")
	}
	return keys, errors.Join(errs...)
}

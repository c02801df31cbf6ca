package rabbitmq

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// parse reads a file with this transport. It connects to nothing.
func parse(text string, environment ...string) (*Settings, error) {
	c, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: "+text+"\n"), config.WithDrivers(Driver), config.WithEnvironment(environment))
	if err != nil {
		return nil, err
	}
	return c.Transport.Settings.(*Settings), nil
}

func summary(s *Settings) string {
	return fmt.Sprintf("%v %s:%s %s %v", s.Servers, s.User, s.Password.Reveal(), s.VHost, s.TLS)
}

func TestStandardURLIsRead(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"amqp://shop:pw@mq:5673/staging":                          "[mq:5673] shop:pw staging <nil>",
		"amqp://mq":                                               "[mq:5672] : / <nil>",
		"AMQP://mq/":                                              "[mq:5672] : / <nil>",
		"amqp://mq/%2f":                                           "[mq:5672] : / <nil>",
		"amqp://mq/%2Fa%20b%2541":                                 "[mq:5672] : /a b%41 <nil>",
		"amqp://sh%40p:a%2Fb+c@[::1]/eu":                          "[[::1]:5672] sh@p:a/b+c eu <nil>",
		"amqps://shop:pw@mq/staging":                              "[mq:5671] shop:pw staging &{   }",
		"amqps://a,b:1?verify=verify_peer&tls.ca=ca.pem":          "[a:5671 b:1] : / &{ca.pem   }",
		"amqp://shop:pw@mq?auth_mechanism=PLAIN":                  "[mq:5672] shop:pw / <nil>",
		"amqp://shop:pw@mq?tls=true":                              "[mq:5672] shop:pw / &{   }",
		"amqp://shop:pw@mq?tls=false":                             "[mq:5672] shop:pw / <nil>",
		"amqp://shop:pw@mq?tls.ca=ca.pem":                         "[mq:5672] shop:pw / &{ca.pem   }",
		"rabbitmq://shop:pw@mq:5672/staging?tls=false":            "[mq:5672] shop:pw staging <nil>",
		"amqps://mq?cacertfile=a&server_name_indication=name":     "[mq:5671] : / &{a   name}",
		"amqps://mq?certfile=c&keyfile=k&auth_mechanism=external": "[mq:5671] : / &{ c k }",
	} {
		if s, err := parse("${env:MQ}", "MQ="+url); err != nil {
			t.Errorf("%s: %v", url, err)
		} else if got := summary(s); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

func TestStandardURLTakesKeysReferencesAndOverrides(t *testing.T) {
	t.Parallel()
	s, err := parse("amqps://shop:${env:PW}@${env:HOST}/${env:VHOST}?create=true&management=https://mq:15671",
		"PW=a/b?@", "HOST=mq", "VHOST=eu/1", "SEAMBUS_TRANSPORT_RABBITMQ_PREFIX=test-")
	must(t, err)
	if summary(s) != "[mq:5671] shop:a/b?@ eu/1 &{   }" || !s.Create || s.Management != "https://mq:15671" || s.Prefix != "test-" {
		t.Errorf("got %s, %+v", summary(s), s)
	}
	if _, err := parse("amqp://shop:s3cret@mq"); err == nil || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("a password in the file gave %v", err)
	}
}

func TestTuningParametersOfAProvidersURLAreAccepted(t *testing.T) {
	t.Parallel()
	s, err := parse("${env:MQ}", "MQ=amqp://shop:pw@mq/eu?heartbeat=30&connection_timeout=10000&channel_max=0&frame_max=8192")
	must(t, err)
	if got := summary(s); got != "[mq:5672] shop:pw eu <nil>" {
		t.Errorf("got %s", got)
	}
}

func TestExistingNamesAreSetBesideAProvidersURL(t *testing.T) {
	t.Parallel()
	const url, names = "MQ=amqp://shop:pw@mq/eu", "topics.orders=Shop.Events&groups.orders/billing=Invoices"
	flags := config.Set{"transport.rabbitmq.topics.orders=Shop.Events", "transport.rabbitmq.groups.orders/billing=Invoices"}
	for _, c := range []struct {
		variable string
		flags    config.Set
	}{
		{url + "?heartbeat=30", flags},
		{url + "?heartbeat=30&" + names, nil},
	} {
		read, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: ${env:MQ}\n"),
			config.WithDrivers(Driver), config.WithEnvironment([]string{c.variable}), config.WithSet(c.flags))
		if err != nil {
			t.Errorf("%v: %v", c, err)
			continue
		}
		s := read.Transport.Settings.(*Settings)
		if s.exchange("orders") != "Shop.Events" || s.queue("orders", "billing") != "Invoices" || s.VHost != "eu" {
			t.Errorf("%v: got %v and %v in %q", c, s.Topics, s.Groups, s.VHost)
		}
	}
}

func TestMistakeInAStandardURLIsNamed(t *testing.T) {
	t.Parallel()
	for rest, want := range map[string]string{
		"mq/eu?heartbeat=30s":           "parameter heartbeat",
		"mq/eu?fail_if_no_peer_cert=1":  "parameter fail_if_no_peer_cert",
		"mq/eu?connection_timeout=x":    "parameter connection_timeout",
		"mq/eu?channel_max=-5":          "parameter channel_max",
		"mq/eu?frame_max=8k":            "parameter frame_max",
		"mq/eu?cacertfile=a":            "write amqps://",
		"mq/eu?auth_mechanism=external": "parameter auth_mechanism",
		"mq/eu?craete=true":             "craete",
		"mq/eu?vhost=us":                "vhost: appears twice",
		"mq:port/eu":                    "invalid host or port",
	} {
		_, err := parse("${env:MQ}", "MQ=amqp://shop:s3cret@"+rest)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "s3cret") || strings.Contains(text, "has a path") {
			t.Errorf("%s: got %v, want %q", rest, err, want)
		}
	}
	for query, want := range map[string]string{"verify=verify_none": "always verifies", "tls=false": "tls: appears twice"} {
		if _, err := parse("amqps://mq?" + query); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", query, err, want)
		}
	}
}

func TestStandardURLReachesItsVirtualHost(t *testing.T) {
	t.Parallel()
	settings(t) // skips the test without a server
	for path, works := range map[string]bool{vhostPath: true, "/missing": false} {
		s, err := parse("${env:MQ}", "MQ="+server().String()+path)
		must(t, err)
		tr, err := s.Open(t.Context(), transport.Needs{Logger: slog.New(slog.DiscardHandler)})
		if err == nil {
			must(t, tr.Close())
		}
		if (err == nil) != works {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestQueuesKeepUnreadMessagesUnlessRetentionIsSet(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]bool{"rabbitmq://mq:5672": true, "rabbitmq://mq:5672?retention=14d": false} {
		s, err := parse(url)
		if err != nil || broker.SettingsOf(s).KeepsUnread() != want {
			t.Errorf("%s: want KeepsUnread to be %t; the error is %v", url, want, err)
		}
	}
}

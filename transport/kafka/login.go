package kafka

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
)

// SASLSettings configures SASL authentication.
type SASLSettings struct {
	Mechanism  string            `config:"mechanism" enum:"plain|scram256|scram512|oauthbearer|msk_iam" doc:"SASL mechanism."`
	User       string            `config:"user,user" doc:"Username, or the client ID if token_url is set."`
	Password   transport.Secret  `config:"password,password" doc:"Password, or the client secret if token_url is set."`
	Token      transport.Secret  `config:"token" doc:"For oauthbearer: the token, usually in a file that another program renews."`
	TokenURL   string            `config:"token_url" doc:"For oauthbearer: the OAuth 2 token endpoint for the client credentials flow."`
	Scopes     []string          `config:"scopes" doc:"Scopes to request from token_url. Default: none."`
	Extensions map[string]string `config:"extensions" doc:"For oauthbearer: SASL extensions, for example logicalCluster. Default: none."`
	Region     string            `config:"region" doc:"For msk_iam: the AWS region. Default: the region from the AWS SDK's environment variables or shared configuration."`
}

// checkLogin returns an error for each SASL setting that the mechanism lacks or does not use.
func (s *Settings) checkLogin() (errs []error) {
	bad := func(key, problem, remedy string) {
		errs = append(errs, &transport.SettingError{Key: key, Problem: problem, Remedy: remedy})
	}
	const known = "set it to plain, scram256, scram512, oauthbearer or msk_iam"
	a := s.SASL
	switch {
	case a == nil:
	case a.Mechanism == "":
		bad("sasl", "mechanism is missing", known)
	case a.Mechanism == "plain", a.Mechanism == "scram256", a.Mechanism == "scram512":
		errs = a.checkKeys([]string{"user", "password"})
	case a.Mechanism == "oauthbearer" && a.TokenURL != "":
		errs = a.checkKeys([]string{"user", "password"}, "token_url", "scopes", "extensions")
		if !safeForSecrets(a.TokenURL) { // the value is not shown, because it may contain a password
			bad("sasl.token_url", "is not an https URL without a user", "write https://host/path")
		}
	case a.Mechanism == "oauthbearer" && a.Token.Reveal() == "":
		bad("sasl", "oauthbearer has no token", "set token, or token_url with user and password")
	case a.Mechanism == "oauthbearer":
		errs = a.checkKeys(nil, "token", "extensions")
	case a.Mechanism == "msk_iam":
		errs = a.checkKeys(nil, "region")
		if s.IAMToken == nil {
			bad("sasl.mechanism", "is msk_iam, which this program does not include", "pass mskiam.Driver instead of kafka.Driver")
		}
		if s.TLS == nil {
			bad("tls", "is missing, and msk_iam needs it", "add tls: true")
		}
	default:
		bad("sasl.mechanism", fmt.Sprintf("%.60q is unknown", a.Mechanism), known)
	}
	sendsSecret := a != nil && (a.Mechanism == "plain" || a.Mechanism == "oauthbearer") // SCRAM sends only a proof
	if sendsSecret && s.TLS == nil && !s.NoTLS && !slices.ContainsFunc(s.ClientOptions, setsTLS) {
		errs = append(errs, brokers.KafkaClearTextError())
	}
	return errs
}

// setsTLS reports whether o is kgo.DialTLS or kgo.DialTLSConfig. franz-go refuses them together with
// a dialer; nothing else tells what an option sets.
func setsTLS(o kgo.Opt) bool {
	return o != nil && kgo.ValidateOpts(o) == nil && kgo.ValidateOpts(o, kgo.Dialer(new(net.Dialer).DialContext)) != nil
}

func (a *SASLSettings) checkKeys(required []string, optional ...string) (errs []error) {
	for _, key := range []struct {
		name string
		set  bool
	}{
		{"user", a.User != ""},
		{"password", a.Password.Reveal() != ""},
		{"token", a.Token.Reveal() != ""},
		{"token_url", a.TokenURL != ""},
		{"scopes", len(a.Scopes) > 0},
		{"extensions", len(a.Extensions) > 0},
		{"region", a.Region != ""},
	} {
		switch needed := slices.Contains(required, key.name); {
		case needed && !key.set:
			errs = append(errs, &transport.SettingError{Key: "sasl." + key.name, Problem: "is missing", Remedy: "add it"})
		case key.set && !needed && !slices.Contains(optional, key.name):
			errs = append(errs, &transport.SettingError{Key: "sasl." + key.name, Problem: "has no effect with these settings of " + a.Mechanism, Remedy: "remove it"})
		}
	}
	return errs
}

// safeForSecrets reports whether requests to a URL are encrypted, or stay on this machine.
func safeForSecrets(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.User != nil {
		return false
	}
	return u.Scheme == "https" || u.Scheme == "http" && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

// login returns the mechanism of valid settings. If reload is not nil, each login takes its
// credentials from there.
func (s *Settings) login(reload func() transport.Settings) sasl.Mechanism {
	first := *s.SASL
	current := func() *SASLSettings {
		if reload != nil {
			if fresh, ok := reload().(*Settings); ok && fresh.SASL != nil && fresh.SASL.Mechanism == first.Mechanism {
				return fresh.SASL
			}
		}
		return &first
	}
	forSCRAM := func(context.Context) (scram.Auth, error) {
		a := current()
		return scram.Auth{User: a.User, Pass: a.Password.Reveal()}, nil
	}
	switch first.Mechanism {
	case "scram256":
		return scram.Sha256(forSCRAM)
	case "scram512":
		return scram.Sha512(forSCRAM)
	case "msk_iam":
		return bearer(func(ctx context.Context) (string, error) { return s.IAMToken(ctx, first.Region) }, nil)
	case "oauthbearer":
		if first.TokenURL != "" {
			return bearer(newTokenCache(func(ctx context.Context) (token, error) { return current().fetchToken(ctx) }).get, first.Extensions)
		}
		return bearer(func(context.Context) (string, error) { return current().Token.Reveal(), nil }, first.Extensions)
	default:
		return plain.Plain(func(context.Context) (plain.Auth, error) {
			a := current()
			return plain.Auth{User: a.User, Pass: a.Password.Reveal()}, nil
		})
	}
}

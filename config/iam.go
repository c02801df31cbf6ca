package config

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/transport"
)

const rdsIAM = "rds_iam"

// WithRDSIAM sets the function that signs a token for each new connection to a database with auth:
// rds_iam. Pass rdsiam.Tokens(nil). Without this option, such a database is an error.
func WithRDSIAM(token func(ctx context.Context, region, address, user string) (string, error)) Option {
	return option(func(c *options) { c.logins.token = token })
}

// checkIAM reports the settings of a database that do not fit its way to log in.
func (c *Config) checkIAM(name string) {
	db := c.Databases[name]
	bad := func(key, text, remedy string) { c.wrong(text, remedy, "databases", name, key) }
	if db.Auth != rdsIAM && db.Region != "" {
		bad("region", "has no effect", "add auth: rds_iam, or remove it")
	}
	l := db.URL
	if db.Auth != rdsIAM || l.Scheme == "" || c.in().databases[name] != nil {
		return
	}
	if l.Scheme == sqliteScheme {
		bad("auth", "is rds_iam, but the database is SQLite", "remove it")
		return
	}
	if db.logins.token == nil && c.in().kit == nil {
		bad("auth", "is rds_iam, which this program does not include", "pass config.WithRDSIAM(rdsiam.Tokens(nil)) to config.Load")
	}
	if l.user == "" || l.Host == "" || strings.Contains(l.Host, ",") || l.has("host", "port", "user") {
		bad("url", "must specify one user and one host for rds_iam", "write "+l.Scheme+"://user@host:port/name")
	}
	if l.password.Reveal() != "" || l.has("password") {
		bad("url", "has a password, which rds_iam does not use", "remove it")
	}
	unencrypted := map[string][]string{
		"sslmode": {"", "disable", "allow", "prefer"}, "tls": {"", "false", "0", "preferred"}, "allowFallbackToPlaintext": {"true", "1"},
	}
	for _, parameter := range slices.Sorted(maps.Keys(unencrypted)) {
		for _, value := range l.values(parameter) {
			if slices.Contains(unencrypted[parameter], strings.ToLower(value)) {
				bad("url", fmt.Sprintf("has %s=%s, so the token could be sent without TLS", parameter, value), "remove the parameter")
			}
		}
	}
}

// withToken returns l with a new token as its password. The server needs the token itself and not
// a hash, so by default the server's certificate is verified.
func (db Database) withToken(ctx context.Context, l Link) (Link, error) {
	if db.logins.token == nil {
		return l, errors.New("rds_iam needs config.WithRDSIAM")
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	token, err := db.logins.token(ctx, db.Region, l.address(), l.user)
	if err != nil {
		return l, fmt.Errorf("sign a token for rds_iam: %w", err)
	}
	l.Host = l.address()
	l.password = transport.NewSecret(token)
	if l.Scheme == mysqlScheme {
		return l.withDefault("tls", "true").withDefault("allowCleartextPasswords", "true"), nil
	}
	return l.withDefault("sslmode", "verify-full"), nil
}

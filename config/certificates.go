package config

import (
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/login/tlsfiles"
)

// WithMySQLCertificates enables the PostgreSQL-style parameters sslrootcert, sslcert and sslkey in
// MySQL URLs. Pass mysql.RegisterTLSConfig. Each new connection then rereads the PEM files, uses
// TLS and verifies the server. Without this option, these parameters are an error.
func WithMySQLCertificates(register func(name string, c *tls.Config) error) Option {
	return option(func(c *options) { c.logins.registerTLS = register })
}

var certificateParameters = [3]string{"sslrootcert", "sslcert", "sslkey"}

// certificates returns the values of certificateParameters in a URL of MySQL. PostgreSQL's driver
// reads the files itself.
func (l Link) certificates() (files [3]string, found bool) {
	for i, name := range certificateParameters {
		if l.has(name) && l.Scheme == mysqlScheme {
			files[i], found = l.value(name), true
		}
	}
	return files, found
}

func (c *Config) checkCertificates(name string) {
	db := c.Databases[name]
	files, found := db.URL.certificates()
	if !found || c.in().databases[name] != nil {
		return
	}
	bad := func(text, remedy string) { c.wrong(text, remedy, "databases", name, "url") }
	if db.logins.registerTLS == nil && c.in().kit == nil {
		bad("specifies certificate files, which this program cannot pass to the driver", "pass config.WithMySQLCertificates(mysql.RegisterTLSConfig) to config.Load")
	}
	if (files[1] == "") != (files[2] == "") {
		bad("has only one of sslcert and sslkey", "set both")
	}
	if mode := db.URL.value("tls"); db.URL.has("tls") && mode != "true" {
		bad("has certificate files and tls="+file.Shown(mode), "remove tls")
	}
}

// withCertificates gives the content of l's files to MySQL's driver, and returns a link that uses it.
func (db Database) withCertificates(l Link) (Link, error) {
	files, found := l.certificates()
	if !found {
		return l, nil
	}
	if db.logins.registerTLS == nil {
		return l, errors.New("certificate files need config.WithMySQLCertificates")
	}
	c, err := tlsfiles.Load(files[0], files[1], files[2], "")
	if err != nil {
		return l, fmt.Errorf("tls: %w", err)
	}
	name := fmt.Sprintf("seambus%x", sha256.Sum256(fmt.Appendf(nil, "%q", files))) // the same files replace their entry in the driver's registry
	l = l.without(func(parameter string) bool { return slices.Contains(certificateParameters[:], parameter) })
	return l.with("tls", name), db.logins.registerTLS(name, c)
}

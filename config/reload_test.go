package config_test

import (
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// Secret stores often alternate between two users, and write the whole URL.
func TestNewConnectionsUseTheRotatedUser(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.NeedSuperuser(t)
		admin, file := d.Open(t), filepath.Join(t.TempDir(), "url")
		ok := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		newUser := func(name string) (link string) {
			t.Cleanup(func() { ok(admin.Exec("DROP USER " + name)) })
			if d.Name == dialect.Postgres {
				ok(admin.Exec(fmt.Sprintf("CREATE USER %s PASSWORD 'of_%[1]s'", name)))
				u, _ := url.Parse(d.DSN)
				u.User = url.UserPassword(name, "of_"+name)
				return u.String()
			}
			ok(admin.Exec(fmt.Sprintf("CREATE USER %s IDENTIFIED BY 'of_%[1]s'", name)))
			ok(admin.Exec(fmt.Sprintf("GRANT SELECT ON %s.* TO %s", d.Schema(), name)))
			server, _ := mysql.ParseDSN(d.DSN)
			return fmt.Sprintf("mysql://%s:of_%[1]s@%s/%s", name, server.Addr, d.Schema())
		}
		a, b := d.Schema()+"a", d.Schema()+"b"
		first, second := newUser(a), newUser(b)
		ok(nil, os.WriteFile(file, []byte(first), 0o600))
		var log strings.Builder
		cfg, err := configtest.Parse(t, "version: 1\ntransport: memory\ndatabases: {main: {url: '${file:"+file+"}', max_idle: 0}}", config.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		ok(nil, err)
		db, err := cfg.Databases["main"].Open(t.Context())
		ok(nil, err)
		defer db.Close()
		elsewhere, _ := url.Parse(first)
		elsewhere.Path += "_other"
		for _, step := range []struct{ file, user, log string }{{first, a, ""}, {second, b, ""}, {"", b, "which is empty"}, {elsewhere.String(), b, "restart the program"}} {
			ok(nil, os.WriteFile(file, []byte(step.file), 0o600))
			var user string
			ok(nil, db.QueryRowContext(t.Context(), "SELECT CURRENT_USER").Scan(&user))
			if !strings.HasPrefix(user, step.user) || !strings.Contains(log.String(), step.log) || strings.Contains(log.String(), "of_seambus") {
				t.Errorf("user %s and log %q, want %s and %q without a password", user, &log, step.user, step.log)
			}
		}
	})
}

func TestMistakesWithRDSIAMAndCertificatesAreReported(t *testing.T) {
	t.Parallel()
	for database, want := range map[string]string{
		"auth: rds_iam, url: 'postgres://u@h/n'":                "config.WithRDSIAM",
		"auth: rds_iam, url: 'postgres://h/n'":                  "one user and one host",
		"auth: rds_iam, url: 'postgres://u@h,i/n'":              "one user and one host",
		"auth: rds_iam, url: 'postgres://u:${env:P}@h/n'":       "has a password",
		"auth: rds_iam, url: 'postgres://u@h/n?sslmode=prefer'": "without TLS",
		"auth: rds_iam, url: 'mysql://u@h/n?tls=FALSE'":         "without TLS",
		"auth: rds_iam, url: 'sqlite://x.db'":                   "the database is SQLite",
		"url: 'mysql://u@h/n?sslrootcert=a'":                    "config.WithMySQLCertificates",
		"url: 'mysql://u@h/n?sslkey=a'":                         "set both",
		"url: 'mysql://u@h/n?sslrootcert=a&tls=false'":          "remove tls",
		"region: eu-west-1, url: 'mysql://u@h/n'":               "region: has no effect",
	} {
		_, err := configtest.Parse(t, "version: 1\ntransport: memory\ndatabases: {main: {"+database+"}}", config.WithEnvironment([]string{"P=hunter2"}))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", database, err, want)
		}
	}
}

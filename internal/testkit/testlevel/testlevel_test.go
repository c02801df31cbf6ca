package testlevel_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestURLOfPostgreSQLHasAPortAndKeepsItsPasswordInAFile(t *testing.T) {
	testlevel.Central(t)
	t.Setenv("PGPASSWORD", "")
	t.Setenv(testlevel.PostgresVariable, "postgres://dev:se%3Asa%5Cme@localhost/test?sslmode=disable")
	address := testlevel.Server(t, testlevel.PostgresVariable)
	if !strings.HasPrefix(address, "postgres://dev@localhost:5432/test?") {
		t.Errorf("got %s, want a port and no password", address)
	}
	c, err := pgconn.ParseConfig(address)
	if err != nil {
		t.Fatal(err)
	}
	if c.Password != `se:sa\me` || c.TLSConfig != nil {
		t.Errorf("the driver reads the password %q and TLS %v from %s", c.Password, c.TLSConfig, address)
	}
}

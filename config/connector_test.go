package config

import (
	"context"
	"database/sql/driver"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/config/internal/file"
)

// silentDriver never finishes a handshake. Its error says how long it has waited.
type silentDriver struct{ source string }

func (silentDriver) Open(string) (driver.Conn, error) { return nil, driver.ErrSkip }
func (d silentDriver) Driver() driver.Driver          { return d }

func (silentDriver) OpenConnector(source string) (driver.Connector, error) {
	return silentDriver{source}, nil
}

func (d silentDriver) Connect(ctx context.Context) (driver.Conn, error) {
	began := time.Now()
	<-ctx.Done()
	return nil, fmt.Errorf("%s after %v", d.source, time.Since(began))
}

func TestConnectingHasATimeout(t *testing.T) {
	t.Setenv("PGCONNECT_TIMEOUT", "")
	for url, want := range map[string]string{
		"mysql://h/n":                       "after 10s",
		"mysql://h/n?timeout=40s":           "after 40s",
		"postgres://h,i/n":                  "?connect_timeout=10 after 1h",
		"postgres://h/n?connect_timeout=40": "?connect_timeout=40 after 1h",
	} {
		synctest.Test(t, func(t *testing.T) {
			link, err := parseLink(new(file.Resolver), url, false)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			if _, err := (&connector{Database{URL: link}, silentDriver{}}).Connect(ctx); !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		})
	}
}

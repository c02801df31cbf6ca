package main

import (
	"strings"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
)

// pools lets the first process of each role open PostgreSQL with a pool of pgx. So each fault meets both
// ways to connect. Earlier releases have ../testdata/pools.go instead.
func pools(process string) []config.Option {
	if !strings.HasSuffix(process, "1") {
		return nil
	}
	return []config.Option{pgxdb.WithPools()}
}

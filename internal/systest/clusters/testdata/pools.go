package main

import "github.com/seambus/seambus/config"

// This file replaces service/pools.go in releases that have no package pgxdb.
func pools(string) []config.Option { return nil }

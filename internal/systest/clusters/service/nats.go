package main

import "github.com/seambus/seambus/transport/nats"

// Releases before v0.3.0 have no NATS, so they are built without this file.
func init() { drivers = append(drivers, nats.Driver) } //nolint:gochecknoinits // no other file may name it

package main

import "github.com/seambus/seambus/transport"

// This file replaces service/nats.go in releases that have no NATS.
var natsDrivers []transport.Driver

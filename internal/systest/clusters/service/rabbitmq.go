package main

import (
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/rabbitmq"
)

// rabbitDrivers is empty in releases up to v0.4.0; see ../testdata/rabbitmq.go.
var rabbitDrivers = []transport.Driver{rabbitmq.Driver}

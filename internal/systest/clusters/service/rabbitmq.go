package main

import (
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/rabbitmq"
)

// rabbitDrivers is empty in the programs that fill old tables; see ../testdata/rabbitmq.go.
var rabbitDrivers = []transport.Driver{rabbitmq.Driver}

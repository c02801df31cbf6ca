package main

import (
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/nats"
)

// natsDrivers is empty in the programs that fill old tables; see ../testdata/nats.go.
var natsDrivers = []transport.Driver{nats.Driver}

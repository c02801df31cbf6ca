package main

import (
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/nats"
)

// natsDrivers is empty in releases before v0.3.0; see ../testdata/nats.go.
var natsDrivers = []transport.Driver{nats.Driver}

package main

import "github.com/seambus/seambus/transport"

// This file replaces service/rabbitmq.go in releases that have no RabbitMQ.
var rabbitDrivers []transport.Driver

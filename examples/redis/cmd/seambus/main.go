// Seambus is the command seambus with the driver for Redis.
package main

import (
	"github.com/seambus/seambus/cmd/cli"
	"github.com/seambus/seambus/examples/redis/redisdriver"
)

func main() { cli.Main(redisdriver.Driver) }

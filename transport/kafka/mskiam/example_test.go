package mskiam_test

import (
	"fmt"

	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/kafka/mskiam"
)

// Configure IAM authentication in code. With a config file, pass mskiam.Driver to
// config.WithDrivers instead.
func ExampleDriver() {
	settings := mskiam.Driver().(*kafka.Settings)
	settings.Brokers = []string{"b-1.example.com:9098"}
	settings.TLS = &kafka.TLSSettings{}
	settings.SASL = &kafka.SASLSettings{Mechanism: "msk_iam", Region: "eu-west-1"}

	fmt.Println(settings.Check()) // validates without connecting; call Open to connect
	// Output: <nil>
}

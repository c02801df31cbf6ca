package watermillkafka_test

import (
	"fmt"
	"log"

	"github.com/IBM/sarama"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/watermillkafka"
)

// A driver of your own keeps your marshaler and your configuration of sarama. The other two drivers
// work in the same way.
func ExampleDriver() {
	driver := func() transport.Settings {
		s := watermillkafka.Driver().(*watermillkafka.Settings)
		s.Marshaler = wmkafka.DefaultMarshaler{}
		s.Sarama = func(c *sarama.Config) { c.Producer.Compression = sarama.CompressionZSTD }
		return s
	}
	cfg, err := config.Parse("seambus.yaml", []byte(`
version: 1
transport:
  watermill-kafka:
    brokers: ["127.0.0.1:9092"]
    topics: {orders: shop.Orders}
    groups: {billing: billing_service}
`), config.WithDrivers(driver))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(cfg.Transport.Settings.(transport.Locator).Locate("orders", "billing"))
	// Output: topic shop.Orders, consumer group billing_service
}

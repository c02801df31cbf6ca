// Package avroevent encodes events as Avro in the wire format of Confluent Schema Registry: a zero
// byte, the schema's ID, and the Avro binary data. Consumers resolve the writer's schema against
// their own, so producers and consumers can evolve independently.
//
// Give each event type a schema, and declare the topic with [Codec]:
//
//	type OrderPlaced struct {
//		OrderID string `avro:"order_id"`
//	}
//
//	func (OrderPlaced) AvroSchema() string { return orderPlacedSchema } // with EventType and PartitionKey
//
//	var Orders = event.NewTopic("orders", OrderPlaced{}).WithCodec(avroevent.Codec{})
//
// List the topic under schema_registry in the config file. At startup, call [Producer] or
// [Consumer], and use the topic that it returns.
//
// Struct fields are mapped by package [github.com/twmb/avro], whose documentation lists the
// supported Go types and struct tags.
package avroevent

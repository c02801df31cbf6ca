// Package event defines events, the topics that list their types, and the CloudEvents envelope that
// carries them. It also provides payload codecs, decoders for messages from external producers, and
// the errors that handlers return to control retries.
//
// An event is a plain Go value with an explicit wire name and partition key:
//
//	type OrderPlaced struct {
//		OrderID int64 `json:"orderId"`
//	}
//
//	func (OrderPlaced) EventType() string      { return "order.placed" }
//	func (e OrderPlaced) PartitionKey() string { return strconv.FormatInt(e.OrderID, 10) }
//
//	var Orders = event.NewTopic("orders", OrderPlaced{}, OrderDelivered{})
//
// The package imports only Watermill's message type, so a package of shared event types
// has few dependencies.
package event

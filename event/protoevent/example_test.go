package protoevent_test

import (
	"context"
	"fmt"
	"log"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/protoevent"
)

// OrderShipped embeds a protobuf message. In your code, this is a generated type such as
// *shopv1.OrderShipped.
type OrderShipped struct{ *wrapperspb.StringValue }

func (OrderShipped) EventType() string      { return "order.shipped" }
func (e OrderShipped) PartitionKey() string { return e.GetValue() }

func Example() {
	topic := event.NewTopic("orders", OrderShipped{}).WithCodec(protoevent.Codec{})

	// Record and Publish encode events like this, and the bus decodes them for your handler.
	env, err := topic.Encode(context.Background(), OrderShipped{wrapperspb.String("order-7")})
	if err != nil {
		log.Fatal(err)
	}
	decoded, err := topic.Decode(env)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(env.ContentType, decoded.EventType(), decoded.PartitionKey())
	// Output: application/protobuf order.shipped order-7
}

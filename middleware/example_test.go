package middleware_test

import (
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/middleware"
)

func Example() {
	retry, err := middleware.Retry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Millisecond})
	if err != nil {
		log.Fatal(err)
	}

	// With a Watermill router, call router.AddMiddleware(retry) instead.
	handler := retry(func(msg *message.Message) ([]*message.Message, error) {
		attempt := middleware.Attempt(msg.Context())
		fmt.Println("attempt", attempt)
		if attempt == 1 {
			return nil, errors.New("connection reset")
		}
		return nil, nil
	})

	_, err = handler(message.NewMessage("order-7", nil))
	fmt.Println("error:", err)
	// Output:
	// attempt 1
	// attempt 2
	// error: <nil>
}

package wireset_test

import (
	"context"
	"fmt"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/wireset"
	"github.com/seambus/seambus/transport/memory"
)

// The code that wire generates for [wireset.Stack] calls the providers like this.
func Example() {
	cfg, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: memory\n"), config.WithDrivers(memory.Driver))
	if err != nil {
		fmt.Println(err)
		return
	}
	stack, cleanup, err := wireset.Open(context.Background(), cfg)
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cleanup()
	fmt.Println("bus:", wireset.BusOf(stack) != nil)
	fmt.Println("inbox:", wireset.InboxOf(stack) != nil)
	// Output:
	// bus: true
	// inbox: false
}

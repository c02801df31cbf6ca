package config_test

import (
	"context"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/configtest"
)

// The program describes the same parts as the file, and also its handlers.
func TestStackDescriptionHasTheFileAndTheHandlers(t *testing.T) {
	t.Parallel()
	text := configtest.File(t, "memory://?strict=sqs")
	s := configtest.Open(t, text)
	bus.Handle(s.Bus(), configtest.Orders(), "fulfillment", func(context.Context, configtest.Placed) error { return nil })
	got := s.Describe()
	if handled := got.Subscriptions[0].Handled; !slices.Equal(handled, []string{"order.placed"}) {
		t.Errorf("handled are %v", handled)
	}
	got.Subscriptions[0].Handled = nil
	c, err := configtest.Parse(t, text)
	if err != nil {
		t.Fatal(err)
	}
	want, err := c.Describe()
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if want.Databases[0].Name != "main" || want.Inbox.Database != "main" || len(want.Outboxes[0].Tables) != 8 {
		t.Errorf("the file says %+v", want)
	}
}

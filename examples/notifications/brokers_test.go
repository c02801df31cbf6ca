package main

import (
	"testing"

	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/notifications/board"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// The board shows the same orders on each broker. The configurations differ only in the line
// "transport".
func TestBoardOnEveryBroker(t *testing.T) {
	t.Parallel()
	for file, variable := range map[string]string{
		"memory.yaml": "", "kafka.yaml": "SEAMBUS_KAFKA_BROKERS", "sqs.yaml": "SEAMBUS_SQS_ENDPOINT",
	} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			if variable != "" {
				testlevel.Server(t, variable)
			}
			p := start(t, options{listen: ":0", config: file})
			o := p.place()
			for _, to := range []string{contract.Ready, contract.PickedUp, contract.Delivered} {
				p.move(o.ID, to)
			}
			var got board.Timeline
			await.That(t, "the board has received every change, and what the service made of them", func() bool {
				var err error
				got, err = p.board.Order(t.Context(), o.ID)
				return err == nil && len(got.Changes) == 6
			})
			if got.Status != contract.Delivered || got.Version != 4 {
				t.Errorf("%+v", got)
			}
		})
	}
}

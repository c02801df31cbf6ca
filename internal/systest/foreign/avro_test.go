//go:build nightly

package foreign

import (
	"context"
	"fmt"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/avroevent"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/memory"
)

type invoiceIssued struct {
	ID     string           `avro:"id"`
	Cents  int64            `avro:"cents"`
	State  string           `avro:"state"`
	Note   *string          `avro:"note"`
	Tags   []string         `avro:"tags"`
	Taxes  map[string]int32 `avro:"taxes"`
	Issued time.Time        `avro:"issued"`
	Copies int32            `avro:"copies"`
}

func (invoiceIssued) EventType() string      { return "invoice.issued" }
func (e invoiceIssued) PartitionKey() string { return e.ID }
func (invoiceIssued) AvroSchema() string {
	return `{"type": "record", "name": "InvoiceIssued", "namespace": "billing", "fields": [
		{"name": "id", "type": "string"},
		{"name": "cents", "type": "long"},
		{"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["OPEN", "PAID"]}},
		{"name": "note", "type": ["null", "string"], "default": null},
		{"name": "tags", "type": {"type": "array", "items": "string"}},
		{"name": "taxes", "type": {"type": "map", "values": "int"}},
		{"name": "issued", "type": {"type": "long", "logicalType": "timestamp-millis"}},
		{"name": "copies", "type": "int", "default": 1}]}`
}

// The Python client has another version of the schema; see testdata/avro/client.py.
func TestFastavroAndSeambusReadEachOther(t *testing.T) {
	t.Parallel()
	registry := srfake.New()
	t.Cleanup(registry.Close)
	python := func(command, input string) []byte {
		cmd := exec.CommandContext(t.Context(), testlevel.Server(t, "SEAMBUS_FASTAVRO"), "testdata/avro/client.py", command, registry.URL())
		cmd.Stdin, cmd.Stderr = strings.NewReader(input), t.Output()
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	theirs := python("write", "")

	handled := make(chan invoiceIssued, 1)
	stack, invoices := serveAvro(t, registry.URL(), func(_ context.Context, e invoiceIssued) error {
		handled <- e
		return nil
	})
	msg := message.NewMessage("1", theirs)
	msg.Metadata.Set("ce_id", "1")
	if err := stack.Transport().Publisher().Publish("invoices", msg); err != nil {
		t.Fatal(err)
	}
	want := invoiceIssued{"größe-7", -1999, "PAID", new("thanks"), []string{"a", "b"}, map[string]int32{"vat": 19}, time.UnixMilli(1700000000123).UTC(), 1}
	if got := await.Receive(t, "the event", handled); !reflect.DeepEqual(got, want) {
		t.Errorf("the handler got %+v, want %+v", got, want)
	}

	env, err := invoices.Encode(t.Context(), want)
	if err != nil {
		t.Fatal(err)
	}
	python("expect", string(env.Data))
}

func serveAvro(t *testing.T, registry string, handle func(context.Context, invoiceIssued) error) (*config.Stack, *event.Topic) {
	t.Helper()
	cfg, err := config.Parse("seambus.yaml", fmt.Appendf(nil, `{version: 1, transport: memory, inbox: none, schema_registry: {url: %q, topics: [invoices]}}`, registry),
		config.WithDrivers(memory.Driver))
	if err != nil {
		t.Fatal(err)
	}
	stack, err := config.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	invoices, err := avroevent.Producer(t.Context(), stack, event.NewTopic("invoices", invoiceIssued{}).WithCodec(avroevent.Codec{}))
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(stack.Bus(), invoices, "archive", handle)
	ended := make(chan error, 1)
	go func() { ended <- stack.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	await.Receive(t, "the bus is ready", stack.Bus().Ready())
	return stack, invoices
}

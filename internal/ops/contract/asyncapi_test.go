package contract_test

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/seambus/seambus/bus/wiring"
	"github.com/seambus/seambus/internal/ops/contract"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// The document must match AsyncAPI's official JSON Schema. `make test` downloads the schema and
// sets SEAMBUS_ASYNCAPI_SCHEMA to its path.
func TestAsyncAPI(t *testing.T) {
	t.Parallel()
	orders, moved := of(t, enum{}, byOrder2{}), of(t, manyKeys{}, replaced{})
	moved.Topic = "moved"
	notes, err := contract.Of(notes)
	if err != nil {
		t.Fatal(err)
	}
	oldNotes := *notes // a file without a schema
	oldNotes.Types = map[string]contract.Type{"order.noted": {ContentType: "application/protobuf"}}
	var docs [][]byte
	for _, tc := range []struct{ transport, queue, want string }{
		{"memory", "", `"receive-orders-billing"`},
		{"kafka", "", `"groupId"`},
		{"sqs", "queue orders_billing.fifo", `"queues":[{"fifoQueue":true,"name":"orders_billing.fifo"}]`},
		{"sqs", "queue orders_billing.fifo behind SNS topic orders.fifo", `"bindings":{"sns":{"name":"orders.fifo","ordering":{"type":"FIFO"}}}`},
	} {
		doc, err := contract.AsyncAPI(contract.Service{
			Wiring: wiring.Bus{Service: "billing", Transport: tc.transport, Subscriptions: []wiring.Subscription{
				{Topic: "orders", Group: "billing", Handled: []string{"order.placed"}, Queue: tc.queue},
			}},
			Contracts: map[string]*contract.Contract{"orders": orders, "moved": moved, "notes": notes, "old-notes": &oldNotes},
			Publishes: []string{"orders", "moved", "notes", "old-notes"},
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{
			`"receive-orders-billing"`, `"send-orders"`, `"send-moved"`, `"#/channels/orders/messages/order.placed"`, `"Events with the same key are delivered in order. Format: {tenant}/`,
			`"contentType": "application/protobuf"`, `"$ref": "#/components/messages/moved.order.placed/payload/schema"`,
		} {
			if !strings.Contains(string(doc), want) {
				t.Errorf("%s: no %s in\n%s", tc.transport, want, doc)
			}
		}
		var short bytes.Buffer
		if err := json.Compact(&short, doc); err != nil || !strings.Contains(short.String(), tc.want) {
			t.Errorf("%s, %q: %v, no %s in\n%s", tc.transport, tc.queue, err, tc.want, doc)
		}
		docs = append(docs, doc)
	}
	t.Run("official schema", func(t *testing.T) {
		official := officialSchema(t)
		for _, doc := range docs {
			var value any
			if err := json.Unmarshal(doc, &value); err != nil {
				t.Fatal(err)
			}
			if err := official.Validate(value); err != nil {
				t.Errorf("the document does not match AsyncAPI's schema: %v\n%s", err, doc)
			}
		}
	})
	if _, err := contract.AsyncAPI(contract.Service{Publishes: []string{"orders"}}); err == nil || !strings.Contains(err.Error(), `no contract for topic "orders"`) {
		t.Errorf("a topic without a contract: %v", err)
	}
}

type byOrder2 struct{ byOrder }

func (byOrder2) EventType() string { return "order.moved" }

func officialSchema(t *testing.T) *jsonschema.Resolved {
	t.Helper()
	text, err := os.ReadFile(testlevel.Server(t, "SEAMBUS_ASYNCAPI_SCHEMA"))
	if err != nil {
		t.Fatal(err)
	}
	// The library recognises this dialect only if its name ends in "#".
	text = bytes.ReplaceAll(text, []byte(`json-schema.org/draft-07/schema"`), []byte(`json-schema.org/draft-07/schema#"`))
	var schema jsonschema.Schema
	if err := json.Unmarshal(text, &schema); err != nil {
		t.Fatal(err)
	}
	resolved, err := schema.Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	return resolved
}

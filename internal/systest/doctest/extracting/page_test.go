package extracting_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/internal/testkit/doctest"
)

const page = "../../../../docs/guide/extracting-a-service.md"

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestSnippetsAreTested(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 2, page, "fulfillment_test.go")
}

// The monolith sends plain JSON: one message late, one twice, and one broken. The copy must keep
// the newest version and report if it is older than the caller needs.
func TestCopyKeepsTheNewestVersion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		if _, err := k.DB().Exec(`CREATE TABLE order_copies (id BIGINT PRIMARY KEY, status TEXT, version BIGINT)`); err != nil {
			t.Fatal(err)
		}
		f := &Fulfillment{k.DB()}
		f.Register(k.Bus())
		k.Start()
		for id, body := range map[string]string{
			"m1": `{"eventId":"e2","orderId":41,"status":"ready","version":2}`,
			"m2": `{"eventId":"e2","orderId":41,"status":"ready","version":2}`,
			"m3": `{"eventId":"e9","status":"ready"}`,
		} {
			if err := k.Transport().Publisher().Publish(Orders.Name(), message.NewMessage(id, []byte(body))); err != nil {
				t.Fatal(err)
			}
		}
		k.Settle()
		late := message.NewMessage("m4", []byte(`{"eventId":"e1","orderId":41,"status":"preparing","version":1}`))
		if err := k.Transport().Publisher().Publish(Orders.Name(), late); err != nil {
			t.Fatal(err)
		}
		k.Settle()
		k.Skipped().Want(2)
		k.DeadLettered().Want(1)
		if status, version, err := f.Status(t.Context(), 41, 2); err != nil || status != "ready" || version != 2 {
			t.Errorf("got %s, %d, %v", status, version, err)
		}
		_, _, behind := f.Status(t.Context(), 41, 3)
		doctest.Outputs(t, page, fmt.Sprint(behind))
		for order, atLeast := range map[int64]uint64{41: 3, 42: 0} {
			if _, _, err := f.Status(t.Context(), order, atLeast); !errors.Is(err, ErrBehind) {
				t.Errorf("order %d: %v, want that it is behind", order, err)
			}
		}
	})
}

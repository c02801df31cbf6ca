package inbox_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

func TestSubscriptionsAreListedWithTheirRates(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		handled := 0
		handle := func(group, topic string, version int) {
			handled++
			env := event.Envelope{ID: fmt.Sprint(handled), Source: "shop", Type: "order.placed"}
			if version > 0 {
				env.PartitionKey, env.Version, env.HasVersion = "k", uint64(version), true
			}
			msg := env.Message()
			msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: topic, Group: group}))
			if _, err := in.Middleware("")(func(*message.Message) ([]*message.Message, error) { return nil, nil })(msg); err != nil {
				t.Fatal(err)
			}
		}
		if all, err := in.Subscriptions(t.Context()); err != nil || len(all) != 0 {
			t.Errorf("without events: %+v, %v", all, err)
		}
		for range 3 {
			handle("shipping", "orders", 0)
		}
		handle("shipping", "orders", 2)
		handle("shipping", "orders", 1) // stale: it is not handled
		handle("billing", "orders", 1)
		handle("billing", "bills", 0)
		if _, err := in.Pause(t.Context(), inbox.Pause{Group: "new", Topic: "orders", By: "ann", Why: "test"}); err != nil {
			t.Fatal(err)
		}
		all, err := in.Subscriptions(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, s := range all {
			got += fmt.Sprintf("%s/%s %d in %v, paused %t\n", s.Topic, s.Group, s.Handled, s.Within, s.Pause != nil)
		}
		want := "bills/billing 1 in 1h0m0s, paused false\norders/billing 1 in 1h0m0s, paused false\n" +
			"orders/new 0 in 1h0m0s, paused true\norders/shipping 4 in 1h0m0s, paused false\n"
		if got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	})
}

// A busy inbox counts only its latest events, and says how long they took.
func TestRateOfABusyInbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		now := time.Now().UnixMicro()
		for _, rows := range []string{
			fmt.Sprintf(`SELECT 'old', 'shop', 'o' || i, 'orders', '', %d FROM s WHERE i < 10`, now-time.Minute.Microseconds()),
			fmt.Sprintf(`SELECT 'shipping', 'shop', i, 'orders', '', %d - (20000 - i) * 1000 FROM s`, now),
		} {
			_, err := db.Exec(`WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 19999)
INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) ` + rows)
			if err != nil {
				t.Fatal(err)
			}
		}
		all, err := in.Subscriptions(t.Context())
		if err != nil || len(all) != 2 || all[0].Group != "old" || all[0].Handled != 0 || all[1].Handled != 3000 ||
			all[1].Within < 3*time.Second || all[1].Within > 3100*time.Millisecond {
			t.Errorf("got %+v, %v, want 3000 events in about 3 s", all, err)
		}
	})
}

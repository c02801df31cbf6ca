package starts_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/saga"
)

func TestCheckWarnsBeforeASagaEncryptsItsFirstState(t *testing.T) {
	t.Parallel()
	cooking := saga.Saga[ordered]{Name: "cooking", Steps: []saga.Step[ordered]{
		saga.Start(orders, ordered.PartitionKey, func(context.Context, *saga.Instance[ordered], ordered) error { return nil }),
	}}
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		shop := newService(t, d, sqlLink)
		wantWarnings := func(topic string, want int) {
			t.Helper()
			found, err := config.Examine(t.Context(), shop.file("encryption: {"+topic+": {keys: /keys}}"))
			must(t, err)
			if got := strings.Count(fmt.Sprint(found.Warnings), "will encrypt its states"); got != want {
				t.Errorf("%s: %d warnings, want %d: %v", topic, got, want, found.Warnings)
			}
		}
		shop.serve("soup", "", "mail")
		wantWarnings("orders", 0)

		stack, err := config.Open(t.Context(), shop.file("retired: [orders/mail]"))
		must(t, err)
		must(t, cooking.Register(stack.Bus(), stack.Outbox("")))
		must(t, stack.RunWith(t.Context(), func(context.Context) error {
			p := &process{Stack: stack, t: t}
			p.awaitCount("the saga has an instance", `SELECT count(*) FROM seambus_sagas`, 1)
			p.awaitCount("the saga has stored its settings", `SELECT count(*) FROM seambus_retentions WHERE grp = 'cooking' AND topic = 'orders'`, 1)
			return nil
		}))
		wantWarnings("orders", 1)
		wantWarnings("patients", 0)

		shop.exec(`UPDATE seambus_sagas SET state = 'encrypted:orders:k:'`)
		wantWarnings("orders", 0)
	})
}

package status

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestProducerThatDoesNotEncryptIsAWarning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		register := func(b *bus.Bus, orders *event.Topic) {
			single(func(placed) error { return nil })(b, orders.WithRequiredEncryption())
		}
		w, publish := runMail(t, dialecttest.SQLite(t), register, bus.WithSource("shop"))
		publish("1", "2")
		await.Virtual(5 * time.Second)
		r := w.Look(t.Context())
		if got := verdictOn(r, "unencrypted"); !strings.HasPrefix(got, "warning") || !strings.Contains(got, "from shop. ") || len(r.Problems) != 1 {
			t.Errorf("got %+v, want one warning that names the producer", r.Problems)
		}
	})
}

package consume_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestProducerIsReportedForAnHourAfterItsLastUnencryptedEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var u consume.Unencrypted
		for i := range 1000 {
			u.Add(fmt.Sprint("shop-", i))
		}
		await.Virtual(59 * time.Minute)
		if u.Add("shop-1") || len(u.Sources()) != 5 {
			t.Errorf("got %q, want five producers, and none twice", u.Sources())
		}
		await.Virtual(59 * time.Minute)
		if got := fmt.Sprint(u.Sources()); got != "[shop-1]" {
			t.Errorf("got %s, want only the producer that has continued", got)
		}
		await.Virtual(2 * time.Minute)
		if err := u.Err(); err != nil {
			t.Error(err)
		}
	})
}

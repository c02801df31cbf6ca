package starts_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

const nameIsTaken = "a process with another inbox has a group of this name"

func TestSecondServiceWithAGroupsNameDoesNotStart(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, link string) {
		billing := newShop(t, link)
		first := billing.start("", "worker")
		shipping := billing.another("shipping")
		shipping.wantRefusal(nameIsTaken, "", "worker")
		shipping.wantRefusal(nameIsTaken, "subscriptions: {orders/worker: {begin_with: new}}", "worker")
		shipping.start("", "packer")
		first.record("soup")
		billing.await("worker", "soup")
		shipping.await("packer", "soup")

		first.stop() // now the handler may move
		shipping.start("", "worker")
	})
}

func TestOfTwoServicesThatStartAtOnceAtMostOneGetsTheGroup(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, link string) {
		billing := newShop(t, link)
		shipping := billing.another("shipping")
		billing.leaveWaiting("soup") // creates the topic
		one, other := billing.launch("", "worker"), shipping.launch("", "worker")
		var errs []error
		for _, p := range []*process{one, other} {
			errs = append(errs, p.started())
		}
		if err := errors.Join(errs...); !strings.Contains(fmt.Sprint(err), nameIsTaken) {
			t.Errorf("the starts give %v, want a refusal", err)
		}
	})
}

func TestOnlyProcessesOfOneInboxShareANewGroup(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		shop := newService(t, d, sqlLink)
		first := shop.start("", "worker")
		first.awaitSettings()
		shop.exec(`DELETE FROM seambus_retentions WHERE grp = 'worker'`) // as if both had started at once
		shop.name = "store"
		shop.start("", "worker")
		shop.another("shipping").wantRefusal(nameIsTaken, "", "worker")
	})
}

// Such a member is a plain router, or has a release that has no labels.
func TestMemberThatDoesNotNameItsInboxStopsNoStart(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, link string) {
		shop := newShop(t, link)
		plain, err := shop.another("plain").start("").Transport().Subscriber(transport.SubscriberConfig{Group: "worker"})
		must(t, err)
		_, err = plain.Subscribe(t.Context(), "orders")
		must(t, err)
		shop.start("", "worker")
	})
}

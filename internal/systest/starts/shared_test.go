package starts_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

const nameIsTaken = "a process with another inbox is a member of this group"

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
		billing.wantRefusal(nameIsTaken, "", "worker") // a rollback
	})
}

// copied returns the service with another database whose tables have the same creation time, as a copy has.
func (s *service) copied() *service {
	s.t.Helper()
	preview := s.another(s.name)
	var created string
	must(s.t, s.main.Open(s.t).QueryRowContext(s.t.Context(), `SELECT applied_at FROM seambus_migrations WHERE set_name = 'inbox' AND version = 1`).Scan(&created))
	preview.exec(`UPDATE seambus_migrations SET applied_at = ` + created)
	return preview
}

func TestCopyOfTheDatabaseIsRefusedAfterASessionTimeout(t *testing.T) {
	t.Parallel()
	shop := newShop(t, sqlLink)
	preview := shop.copied()
	preview.serve("soup", "", "worker") // so the next start is not its first
	shop.start("", "worker")
	preview.transport += "&lease=100ms"
	preview.wantRefusal("for a separate deployment, such as a preview, use a separate broker or prefix", "", "worker")
	preview.transport = sqlLink + "&prefix=preview_"
	preview.serve("pasta", "topics: {orders: {transport: sql, force: true}}", "worker") // these tables are another broker
	shop.want("worker")
}

// The member of the other inbox stands for one that was killed before its database was reset.
func TestServiceIsUnreadyUntilItsMemberWithAnotherInboxHasLeft(t *testing.T) {
	t.Parallel()
	shop := newShop(t, fakeKafka(t)+"&session_timeout=5m")
	old := shop.start("", "worker")
	reset := shop.another("shop")
	p := reset.launch("", "worker")
	p.awaitProblem(nameIsTaken)
	if problems := p.Bus().Health(t.Context()); !problems[0].Blocks {
		t.Errorf("the process is ready: %v", problems)
	}
	old.stop()
	must(t, p.started())
	p.record("soup")
	reset.await("worker", "soup")
}

func TestServicesShareAGroupNameOnDifferentKafkaTopics(t *testing.T) {
	t.Parallel()
	billing := newShop(t, fakeKafka(t))
	billing.start("", "worker")
	shipping := billing.another("shipping")
	shipping.transport += "&topics.orders=parcels"
	shipping.serve("soup", "", "worker")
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

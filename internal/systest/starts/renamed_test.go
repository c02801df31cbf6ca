package starts_test

import (
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

const mailHasVanished = "the service's group mail no longer runs"

func TestRenamedGroupDoesNotStart(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		shop := newService(t, d, sqlLink)
		shop.serve("soup", "", "mail")
		shop.leaveWaiting("pasta")
		shop.wantRefusal(mailHasVanished, "", "letters")
		// A process that was killed a moment ago has left its summary.
		shop.exec(`UPDATE seambus_rates SET shares = '{"p": {"until": "2999-01-01T00:00:00Z", "renewal": {"at": "2999-01-01T00:00:00Z"}}}'`)
		shop.wantRefusal(mailHasVanished, "subscriptions: {orders/letters: {begin_with: new}}", "letters")
		shop.serve("salad", "", "mail") // the rollback
		shop.want("mail", "soup", "pasta", "salad")
		shop.want("letters")
	})
}

func TestDeploymentsThatLookLikeARenamedGroupStart(t *testing.T) {
	t.Parallel()
	for name, deploy := range map[string]func(shop *service){
		"a second group": func(shop *service) { shop.serve("pasta", "", "mail", "search") },
		"a canary with a second group": func(shop *service) {
			shop.start("", "mail")
			shop.start("", "mail", "search")
		},
		"a retired group and its rollback": func(shop *service) {
			shop.serve("pasta", "retired: [orders/mail]", "search")
			shop.serve("salad", "", "mail")
		},
		"a second worker program": func(shop *service) {
			worker := shop.start("", "mail")
			shop.serve("pasta", "", "search")
			worker.stop()
			shop.serve("salad", "", "search") // only a first start is compared
		},
		"a second worker program that starts first": func(shop *service) {
			second := shop.launch("", "search")
			shop.start("", "mail")
			must(shop.t, second.started())
		},
		"two programs that each get a new group": func(shop *service) {
			shop.serve("pasta", "", "mail", "search")
			first, second := shop.launch("", "invoices", "mail"), shop.launch("", "reports", "search")
			must(shop.t, first.started())
			must(shop.t, second.started())
		},
		"a renamed service": func(shop *service) {
			shop.name = "store"
			shop.serve("pasta", "", "mail")
		},
		"another service on the same inbox": func(shop *service) {
			shop.name = "billing"
			shop.serve("pasta", "", "invoices")
		},
		"a test on memory": func(shop *service) {
			shop.transport = "memory"
			shop.serve("pasta", "", "letters")
		},
		"moved records": func(shop *service) {
			shop.exec(`UPDATE seambus_inbox SET grp = 'letters'`)
			shop.exec(`UPDATE seambus_retentions SET grp = 'letters'`)
			shop.serve("pasta", "", "letters")
			shop.want("letters", "pasta")
		},
		"watchers in other processes": func(shop *service) {
			shop.exec(`UPDATE seambus_retentions SET grp = 'shop-watch'`)
			shop.serve("pasta", "", "search")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shop := newShop(t, sqlLink)
			shop.serve("soup", "", "mail")
			deploy(shop)
		})
	}
}

func TestGroupWithAMemberOnTheBrokerHasNotVanished(t *testing.T) {
	t.Parallel()
	onEachBroker(t, func(t *testing.T, link string) {
		shop := newShop(t, link)
		worker := shop.start("", "mail")
		worker.awaitSettings()
		shop.start("", "search").stop()
		worker.stop()
		shop.wantRefusal(mailHasVanished, "retired: [orders/search]", "letters")
	})
}

package starts_test

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

const needsBeginWith = "the group is new, and would handle earlier events"

// ageLog moves the events of the sql transport into the past.
func (s *service) ageLog(by time.Duration) {
	s.t.Helper()
	db, err := sql.Open("sqlite", strings.TrimPrefix(s.log, "sqlite://")+"?_pragma=busy_timeout(60000)")
	must(s.t, err)
	defer db.Close()
	_, err = db.ExecContext(s.t.Context(), `UPDATE seambus_log SET published_at = published_at - $1`, by.Microseconds())
	must(s.t, err)
}

// wantWarnings counts the warnings of `seambus check` that contain text.
func (s *service) wantWarnings(lines, text string, want int) {
	s.t.Helper()
	found, err := config.Examine(s.t.Context(), s.file(lines))
	must(s.t, err)
	if got := strings.Count(fmt.Sprint(found.Warnings), text); got != want || len(found.Unknown) > 0 {
		s.t.Errorf("%q: %d warnings with %q, want %d: %v %v", lines, got, text, want, found.Warnings, found.Unknown)
	}
}

func TestRenamedGroupDoesNotReprocessOldEvents(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		shop := newService(t, d, sqlLink)
		shop.serve("soup", "", "mail")
		shop.leaveWaiting("pasta")
		shop.ageLog(61 * time.Minute)
		shop.wantRefusal("`orders/letters: {begin_with: new}`", "", "letters")
		old := shop.start("", "mail") // a rolling deployment
		shop.wantRefusal("`seambus inbox rename`", "", "letters")
		old.record("salad")
		shop.await("mail", "salad")
		shop.want("mail", "soup", "pasta", "salad")
		shop.want("letters")
	})
}

func TestNewGroupOnKafkaNeedsBeginWithForOldEvents(t *testing.T) {
	t.Parallel()
	for _, client := range []string{"", "watermill-"} {
		t.Run(client+"kafka", func(t *testing.T) {
			t.Parallel()
			link := fakeKafka(t)
			shop := newShop(t, client+link)
			shop.wantWarnings("subscriptions: {orders/mail: {}}", needsBeginWith, 0) // the topic does not exist yet
			shop.start("", "billing").stop()
			producer, err := kgo.NewClient(kgo.SeedBrokers(addressOf(link)))
			must(t, err)
			defer producer.Close()
			must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-2 * time.Hour)}).FirstErr())
			shop.wantWarnings("subscriptions: {orders/mail: {}}", needsBeginWith, 1)
			shop.wantRefusal(needsBeginWith, "", "mail")
			shop.serve("soup", "subscriptions: {orders/mail: {begin_with: oldest}}", "mail")
		})
	}
}

func TestCheckWarnsOfAGroupThatNeedsBeginWith(t *testing.T) {
	t.Parallel()
	shop := newShop(t, sqlLink)
	shop.wantWarnings("subscriptions: {orders/mail: {}}", needsBeginWith, 0) // the log does not exist yet
	shop.serve("soup", "", "mail")
	shop.leaveWaiting("pasta")
	shop.wantWarnings("subscriptions: {orders/letters: {}}", needsBeginWith, 0)
	shop.ageLog(2 * time.Hour)
	shop.wantWarnings("subscriptions: {orders/letters: {}}", needsBeginWith, 1)
	shop.wantWarnings("subscriptions: {orders/letters: {begin_with: oldest}, orders/mail: {}}", needsBeginWith, 0)
	shop.another("search").wantWarnings("subscriptions: {orders/index: {}}", needsBeginWith, 1)
}

func TestDeploymentsOnATopicWithOldEventsStart(t *testing.T) {
	t.Parallel()
	for name, deploy := range map[string]func(shop *service){
		"a group that was scaled to zero": func(shop *service) {
			shop.leaveWaiting("pasta")
			shop.ageLog(2 * time.Hour)
			shop.serve("salad", "", "mail")
			shop.want("mail", "soup", "pasta", "salad")
		},
		"a canary with a second group, and its rollback": func(shop *service) {
			shop.start("", "mail")
			shop.serve("pasta", "subscriptions: {orders/search: {begin_with: new}}", "mail", "search")
			shop.serve("salad", "", "mail")
			shop.want("search", "pasta")
		},
		"a group that wants the history, and later drops the setting": func(shop *service) {
			shop.serve("pasta", "subscriptions: {orders/search: {begin_with: oldest}}", "search")
			shop.leaveWaiting("salad")
			shop.ageLog(2 * time.Hour)
			shop.serve("cake", "", "search")
			shop.want("search", "soup", "pasta", "salad", "cake")
		},
		"a group of a standalone router or an early release": func(shop *service) {
			shop.leaveWaiting("pasta")
			shop.ageLog(2 * time.Hour)
			shop.exec(`DELETE FROM seambus_retentions`)
			shop.wantWarnings("subscriptions: {orders/mail: {}}", needsBeginWith, 0)
			shop.serve("salad", "", "mail")
		},
		"a reset development database": func(shop *service) { shop.another("shop").serve("pasta", "", "mail") },
		"a renamed service": func(shop *service) {
			shop.name = "store"
			shop.serve("pasta", "", "mail")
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
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shop := newShop(t, sqlLink)
			shop.serve("soup", "", "mail")
			shop.ageLog(2 * time.Hour)
			deploy(shop)
		})
	}
}

func TestNewGroupDoesNotDependOnEarlierGroups(t *testing.T) {
	t.Parallel()
	shop := newShop(t, sqlLink)
	shop.serve("soup", "", "audit") // then it is removed, or scaled to zero
	shop.ageLog(30 * time.Minute)
	shop.serve("pasta", "", "search")
	shop.want("search", "soup", "pasta")
}

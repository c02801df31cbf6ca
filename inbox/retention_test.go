package inbox_test

import (
	"context"
	"fmt"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

var shortRetentions = []inbox.Option{
	inbox.WithRetention(time.Hour), inbox.WithDeadLetterRetention(time.Hour), inbox.WithDiscardedRetention(time.Hour), inbox.WithVersionExpiry(),
}

// service returns the inbox of a service that has started and got no event. Without a topic the
// service has a plain router.
func (b *bundle) service(t *testing.T, group, topic string, opts ...inbox.Option) *inbox.Inbox {
	t.Helper()
	in := b.again(t, opts...)
	in.Middleware(group)
	if topic != "" {
		replay, err := in.Replay(transport.SubscriberConfig{Group: group})
		must(t, err)
		_, err = replay.Subscribe(t.Context(), topic)
		must(t, err)
		must(t, replay.Close())
	}
	sweep(t, in)
	return in
}

func (b *bundle) runner(t *testing.T) *dbpool.Runner {
	t.Helper()
	d, err := dialect.For(b.db)
	must(t, err)
	return dbpool.NewRunner(b.db, d, "")
}

func (b *bundle) oldID(t *testing.T, group, topic, id string, age time.Duration) {
	t.Helper()
	_, err := b.runner(t).Exec(t.Context(), b.db, `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
VALUES ($1, '', $3, $2, '', {ago $4})`, group, topic, id, age.Microseconds())
	must(t, err)
}

// oldData gives a subscription one row of each kind that has a retention.
func (b *bundle) oldData(t *testing.T, group, topic string, age time.Duration) {
	t.Helper()
	b.oldID(t, group, topic, "id", age)
	for _, id := range []string{"dead", "discarded"} {
		l := dead(keyed(id, id), time.Now().Add(-age))
		l.Group, l.Topic = group, topic
		put(t, b.in, l)
	}
	mustExec(t, b.db, `UPDATE seambus_parked SET state = 'discarded' WHERE event_id = 'discarded'`)
	_, err := b.runner(t).Exec(t.Context(), b.db, `INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ($1, $2, 'silent', 1)`, group, topic)
	must(t, err)
	_, err = b.runner(t).Exec(t.Context(), b.db, `INSERT INTO seambus_attempts (grp, source, event_id, attempts, began_at, updated_at)
VALUES ($1, $2, 'id', 1, {ago $3}, {ago $3})`, group, topic, (age + 24*time.Hour).Microseconds()) // counts stay a day longer
	must(t, err)
}

const allData = "[id attempts dead discarded version]"

// wantData checks which rows of oldData are left.
func (b *bundle) wantData(t *testing.T, group, topic, want string) {
	t.Helper()
	var left []string
	for _, kind := range [][2]string{
		{"id", `seambus_inbox WHERE event_id = 'id' AND topic`}, {"attempts", `seambus_attempts WHERE source`},
		{"dead", `seambus_parked WHERE state = 'dead' AND topic`}, {"discarded", `seambus_parked WHERE event_id = 'discarded' AND topic`},
		{"version", `seambus_versions WHERE topic`},
	} {
		if one[int](t, b.db, fmt.Sprintf(`SELECT count(*) FROM %s = '%s' AND grp = '%s'`, kind[1], topic, group)) > 0 {
			left = append(left, kind[0])
		}
	}
	if got := fmt.Sprint(left); got != want {
		t.Errorf("%s/%s has %s, want %s", topic, group, got, want)
	}
}

func TestIDsStay28DaysDiscardedLetters30AndStaleEventsForever(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for age, want := range map[time.Duration]struct{ data, stale string }{
		28*day - time.Minute: {allData, "stale"},
		28*day + time.Minute: {"[dead discarded version]", "stale"},
		30*day - time.Minute: {"[dead discarded version]", "stale"},
		30*day + time.Minute: {"[dead version]", "stale"},
		1000 * day:           {"[dead version]", "stale"},
	} {
		t.Run(age.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := newBundle(t, 1)
				b.receive(t, ofK("newest", 2))
				b.receive(t, ofK("stale", 1))
				await.Virtual(age)
				in := b.service(t, "billing", "orders")
				b.oldData(t, "billing", "orders", age)
				sweep(t, in)
				b.wantData(t, "billing", "orders", want.data)
				sweep(t, b.service(t, group, "")) // only the group's own service deletes its stale events
				b.wantStale(t, want.stale)
			})
		})
	}
}

func TestRedriveRefusesALetterThatIsOlderThanTheIDsUnlessItHoldsItsKey(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		in := b.service(t, group, "orders", inbox.WithRetention(time.Hour))
		for id, age := range map[string]time.Duration{"young": 59 * time.Minute, "old": 61 * time.Minute} {
			l := dead(keyed(id, id), time.Now().Add(-age))
			l.Group, l.Topic = group, "orders"
			put(t, b.in, l)
		}
		holding := dead(keyed("holds", "holds"), time.Now().Add(-2*time.Hour))
		holding.Group, holding.Topic = group, "orders"
		must(t, b.in.Hold().Put(t.Context(), holding))
		order := inbox.Order{By: "ada", Why: "test", DryRun: true}
		out, err := in.Redrive(t.Context(), order)
		if must(t, err); out.Done != 2 || len(out.Refused) != 1 || out.Refused[0].ID != "old" {
			t.Errorf("got %+v, want only the old letter refused", out)
		}
		order.OutOfOrder = true
		out, err = in.Redrive(t.Context(), order)
		if must(t, err); out.Done != 3 {
			t.Errorf("out of order: got %+v, want all letters", out)
		}
	})
}

func TestOnlyItsOwnServiceDeletesTheStaleEventsOfAGroupAfterThirtyDays(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for retention, afterOthers := range map[time.Duration]string{30 * day: "stale", 29 * day: ""} {
		synctest.Test(t, func(t *testing.T) {
			b := newBundle(t, 1)
			b.receive(t, ofK("newest", 2))
			b.receive(t, ofK("stale", 1))
			own := b.service(t, group, "", inbox.WithStaleRetention(retention))
			await.Virtual(31 * day)
			sweep(t, b.service(t, "mail", "orders"))
			b.wantStale(t, afterOthers)
			sweep(t, own)
			b.wantStale(t, "")
		})
	}
}

func TestEachSubscriptionIsSweptWithItsOwnRetentions(t *testing.T) {
	t.Parallel()
	for _, sweeper := range []string{"mail", "billing", "job of mail"} {
		t.Run(sweeper, func(t *testing.T) {
			onEach(t, func(t *testing.T, b *bundle) {
				inboxes := map[string]*inbox.Inbox{
					"mail": b.service(t, "mail", "", shortRetentions...), "billing": b.service(t, "billing", "orders"),
					"job of mail": b.again(t, shortRetentions...),
				}
				b.service(t, "billing", "news", shortRetentions...) // another service with the same group
				b.oldData(t, "gone", "orders", 2*inbox.DefaultDiscardedRetention)
				for _, sub := range [][2]string{{"billing", "orders"}, {"billing", "news"}, {"unknown", "orders"}, {"mail", "orders"}} {
					b.oldData(t, sub[0], sub[1], 2*time.Hour)
				}
				sweep(t, inboxes[sweeper])
				b.wantData(t, "mail", "orders", "[]")
				b.wantData(t, "billing", "orders", allData)
				b.wantData(t, "billing", "news", "[attempts]")
				b.wantData(t, "unknown", "orders", allData)
				b.wantData(t, "gone", "orders", "[dead version]")
			})
		})
	}
}

// If the count ended with the retention, an event whose attempts are further apart would never be given up.
func TestCountOfAttemptsOutlastsAShortRetention(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		in := b.service(t, "billing", "orders", inbox.WithRetention(time.Second))
		const longestDelayOfSQS = 12 * time.Hour
		_, err := b.runner(t).Exec(t.Context(), b.db, `INSERT INTO seambus_attempts (grp, source, event_id, attempts, began_at, updated_at)
VALUES ('billing', 'orders', 'id', 1, {ago $1}, {ago $1})`, longestDelayOfSQS.Microseconds())
		must(t, err)
		sweep(t, in)
		b.wantData(t, "billing", "orders", "[attempts]")
	})
}

func TestCleanupProgramKeepsStoredRetentions(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.service(t, "billing", "orders", inbox.WithRetention(3*time.Hour), inbox.WithDiscardedRetention(0))
		b.oldData(t, "billing", "orders", 2*time.Hour)
		b.oldData(t, "unknown", "orders", 2*time.Hour)
		sweep(t, b.again(t, shortRetentions...))
		b.wantData(t, "billing", "orders", allData)
		b.wantData(t, "unknown", "orders", "[]")
	})
}

func TestRunWaitsForHandlersBeforeItCleansUpForOthers(t *testing.T) {
	t.Parallel()
	for handlers, want := range map[bool]string{true: allData, false: "[]"} {
		synctest.Test(t, func(t *testing.T) {
			b := newBundle(t, 1)
			b.oldData(t, "billing", "orders", 2*time.Hour)
			b.oldData(t, group, "orders", 2*time.Hour)
			in := b.again(t, shortRetentions...)
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- in.Run(ctx) }()
			await.Virtual(time.Second)
			if handlers {
				handle := in.Middleware("")(apply) // the first event names the group
				await.Virtual(time.Minute)
				_, err := handle(deliver(keyed("e1", "k")))
				must(t, err)
			}
			await.Virtual(time.Minute)
			b.wantData(t, "billing", "orders", want)
			b.wantData(t, group, "orders", "[]")
			cancel()
			must(t, <-ended)
		})
	}
}

func TestSweepDoesNotReadTheIDsOfLongerRetentionsAgain(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		mail := b.service(t, "mail", "", shortRetentions...)
		sweeps := func(want int64) {
			t.Helper()
			if n, err := mail.Sweep(t.Context()); err != nil || n != want {
				t.Fatalf("swept %d ids, %v, want %d", n, err, want)
			}
		}
		b.oldID(t, "billing", "orders", "first", 3*time.Hour)
		for n := range 10 { // more than one batch
			mustExec(t, b.db, fmt.Sprintf(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT grp, source, concat(event_id, '%d'), topic, partition_key, handled_at FROM seambus_inbox`, n))
		}
		b.oldID(t, "billing", "orders", "last", 3*time.Hour)
		b.oldID(t, "mail", "orders", "1", 2*time.Hour)
		sweeps(1)

		mustExec(t, b.db, `UPDATE seambus_inbox SET grp = 'mail' WHERE event_id = 'first'`) // a sweep that reads this id deletes it
		mail = b.service(t, "mail", "", shortRetentions...)
		b.oldID(t, "mail", "orders", "2", 2*time.Hour)
		sweeps(1)

		mustExec(t, b.db, `DELETE FROM seambus_inbox WHERE event_id = 'last'`)
		b.oldID(t, "billing", "orders", "same sequence on SQLite", 2*time.Hour)
		sweeps(1)
	})
}

// On PostgreSQL a refused statement would also end the handler's transaction.
func TestInboxWorksWithoutTheOptionalRights(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	d.NeedSuperuser(t)
	admin, role := &bundle{db: d.Migrated(t, dialect.SetInbox)}, d.Schema()
	admin.in = admin.again(t)
	mustExec(t, admin.db, fmt.Sprintf(`CREATE ROLE %[1]s; GRANT USAGE ON SCHEMA %[1]s TO %[1]s; GRANT ALL ON ALL TABLES IN SCHEMA %[1]s TO %[1]s;
REVOKE ALL ON seambus_rates, seambus_retentions, seambus_past_keys, seambus_backfills FROM %[1]s`, role))
	t.Cleanup(func() { mustExec(t, admin.db, `DROP OWNED BY `+role+`; DROP ROLE `+role) })
	u, err := url.Parse(d.DSN)
	must(t, err)
	u.RawQuery += "&role=" + role
	d.DSN = u.String()
	admin.oldData(t, "billing", "orders", 2*inbox.DefaultDiscardedRetention)
	admin.oldData(t, group, "orders", 2*time.Hour)

	b := &bundle{db: d.Open(t)}
	b.in = b.service(t, group, "orders", shortRetentions...)
	b.wantData(t, "billing", "orders", allData)
	b.wantData(t, group, "orders", "[]")
	b.live(t, new(order), keyed("e1", "k"))
	wantStats(t, b.in, inbox.Stats{Handled: 1})
}

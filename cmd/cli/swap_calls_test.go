package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/saga"
)

// registerLabels registers slow calls, of which some fail once, and a saga with a deadline for every
// fifth event of a key. The table calls has each call that has not failed.
func registerLabels(stack *config.Stack) error {
	call := func(ctx context.Context, e tally) (struct{}, error) {
		if (e.Key+e.N)%11 == 0 && middleware.Attempt(ctx) == 1 {
			return struct{}{}, errors.New("the printer is busy")
		}
		_, err := stack.DB("own").ExecContext(ctx, `INSERT INTO calls (k, n) VALUES ($1, $2)`, e.Key, e.N)
		if await.Work(500 * time.Millisecond); (e.Key+e.N)%9 == 0 {
			await.Work(3 * time.Second)
		}
		return struct{}{}, err
	}
	bus.Subscribe(stack.Bus(), tallyTopic, "labels", bus.Call(call, func(ctx context.Context, e tally, _ struct{}) error { return noteEffect(ctx, e) }))

	type order = *saga.Instance[struct{}]
	checkout := saga.Saga[struct{}]{Name: "checkout", Steps: []saga.Step[struct{}]{
		saga.Start(tallyTopic, func(e tally) string { return fmt.Sprint(e.Key, "-", e.N) }, func(_ context.Context, o order, e tally) error {
			if e.N%5 == 0 {
				o.SetDeadline("payment", o.Time().Add(2*time.Second))
			} else {
				o.Finish()
			}
			return nil
		}),
		saga.OnDeadline("payment", func(ctx context.Context, o order) error {
			o.Finish()
			_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO deadlines VALUES ($1)`, o.ID())
			return err
		}),
	}}
	return checkout.Register(stack.Bus(), stack.Outbox("default"))
}

// The test follows docs/operations/change-broker.md by the exit codes alone, while the traffic goes on.
func TestReplicasWithSlowCallsAndASagaDoNotNoticeAChangeOfBroker(t *testing.T) {
	testlevel.Nightly(t)
	t.Parallel()
	m, log := newMovingSystem(t), dialecttest.Postgres(t).DSN
	for name, url := range m.brokers { // a slow machine must not cost a lease, which would repeat a call
		m.brokers[name] = strings.NewReplacer("&lease=3s", "", "&lease=5s", "", "&session_timeout=6s", "", "partitions=2", "partitions=3").Replace(url)
	}
	shop, labels := newMovingService(t, "shop", log), newMovingService(t, "labels", log)
	m.shop, m.groups = shop, []*movingService{labels}
	labels.exec(`CREATE TABLE calls (seq serial, k int, n int); CREATE TABLE deadlines (id text)`)
	for _, s := range []*movingService{labels, shop} {
		s.exec(fmt.Sprintf(`INSERT INTO keys SELECT k, 0, false FROM generate_series(%d, 29) k`, movingKeys))
		s.configure(m.on("sql"))
		m.command(exitOK, "", "migrate", "up", "--config", s.file)
	}
	for range 3 {
		labels.add(m.on("sql"))
	}
	shop.add(m.on("sql"))
	m.flows(labels)

	// repeated counts the calls after the one numbered since that were not the first of their event.
	repeated := func(since int) int {
		return labels.number(fmt.Sprintf(`SELECT count(*) FROM calls c WHERE seq > %d AND seq > (SELECT min(seq) FROM calls WHERE k = c.k AND n = c.n)`, since))
	}
	last := func() int { return labels.number(`SELECT max(seq) FROM calls`) }
	for _, change := range [][2]string{{"sql", "kafka"}, {"kafka", "sqs"}, {"sqs", "sql"}} {
		from, to := change[0], change[1]
		files := func(route string) (ofShop, ofLabels string) {
			both := m.on(from) + fmt.Sprintf("transports: {%s: %q}\ntopics:\n  orders: %s\n", to, m.brokers[to], route)
			return both, both + "  checkout-deadlines: " + route + "\n"
		}
		ofShop, ofLabels := files(fmt.Sprintf("{transport: %s, from: %s}", to, from))
		shop.configure(ofShop)
		labels.configure(ofLabels)
		m.command(exitOK, "", m.withFiles("create")...)
		first := last()
		shop.roll(ofShop)
		labels.roll(ofLabels)
		inFirstRollout, between := repeated(first), last()
		m.status(exitOK, "", "--record")
		ready := last()
		await.That(t, "further calls are made", func() bool { return last() > ready+50 })
		if n := repeated(between); n > 0 {
			t.Errorf("from %s to %s: %d of %d calls between the rollouts are repeated", from, to, n, last()-between)
		}

		second := last()
		ofShop, ofLabels = files("{transport: " + to + "}")
		labels.roll(ofLabels)
		shop.roll(ofShop)
		m.status(exitOK, "")
		t.Logf("from %s to %s: repeated calls: %d of %d in the first rollout, %d of %d in the second; %d calls in between",
			from, to, inFirstRollout, between-first, repeated(second), last()-second, second-between)
	}

	m.flows(labels)
	shop.exec(`UPDATE keys SET closed = true`)
	due := shop.number(`SELECT sum(n / 5) FROM keys`)
	await.That(t, "each deadline has run", func() bool { return labels.number(`SELECT count(DISTINCT id) FROM deadlines`) == due })
	m.wantEachEffectOnce()
	if n := labels.number(`SELECT count(*) FROM deadlines`); n != due {
		t.Errorf("%d deadlines have run %d times", due, n)
	}
}

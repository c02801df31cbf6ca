package saga_test

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/route"
)

var withNew = bus.WithBeginning(bus.BeginWithNew)

// newcomer is a saga that is added to a topic.
type newcomer struct {
	*testing.T
	db *sql.DB
}

func asNewcomer(t *testing.T, test func(newcomer)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		test(newcomer{t, dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox)})
	})
}

// broker returns a durable broker that has these commands.
func (n newcomer) broker(commands ...string) *path {
	p := &path{Transport: memory.New()}
	n.Cleanup(func() { _ = p.Close() })
	n.publish(p, commands...)
	return p
}

func (n newcomer) publish(tr transport.Transport, commands ...string) {
	b, err := bus.New(tr)
	must(n.T, err)
	for _, text := range commands {
		must(n.T, b.Publish(n.Context(), starts, do(text)))
	}
}

// run runs the saga for ten seconds, and returns its log.
func (n newcomer) run(tr transport.Transport, opts ...bus.SubscribeOption) (string, error) {
	box, err := outbox.New(n.db, tr)
	must(n.T, err)
	in, err := inbox.New(n.db)
	must(n.T, err)
	log := new(await.Buffer)
	b, err := bus.New(tr, bus.WithOutbox(box), bus.WithInbox(in), bus.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
	must(n.T, err)
	must(n.T, newSaga().Register(b, box))
	bus.Subscribe(b, starts, "test", opts...)
	ctx, cancel := context.WithTimeout(n.Context(), 10*time.Second)
	defer cancel()
	err = b.Run(ctx)
	return log.String(), err
}

func (n newcomer) mustRun(tr transport.Transport, opts ...bus.SubscribeOption) string {
	n.Helper()
	log, err := n.run(tr, opts...)
	must(n.T, err)
	return log
}

func (n newcomer) wantNoWarning(log string) {
	n.Helper()
	if strings.Contains(log, "level=WARN") {
		n.Errorf("the log has a warning:\n%s", log)
	}
}

func TestOnlyANewSagaWarnsOfItsBacklog(t *testing.T) {
	asNewcomer(t, func(n newcomer) {
		broker := n.broker("old")
		wantText(n.T, n.mustRun(broker), "new saga is handling earlier events", "topic=starts", "lag=1", "begin_with: new")
		n.publish(broker, "later")
		n.wantNoWarning(n.mustRun(broker))
		must(n.T, hasLog(n.db, "old, later"))
	})
}

func TestSagaThatBeginsWithNewEventsSkipsOnlyAtItsFirstStart(t *testing.T) {
	asNewcomer(t, func(n newcomer) {
		broker := n.broker("old")
		n.wantNoWarning(n.mustRun(broker, withNew))
		n.publish(broker, "later")
		n.mustRun(broker, withNew)
		must(n.T, hasLog(n.db, "later"))
	})
}

// A new broker stands for one that has forgotten the group, and for the target of a change.
func TestGroupWithoutItsPositionSkipsNothing(t *testing.T) {
	asNewcomer(t, func(n newcomer) {
		forgetful := n.broker("old")
		await.Virtual(time.Hour)
		n.mustRun(n.broker(), withNew)
		n.publish(forgetful, "later")
		wantText(n.T, n.mustRun(forgetful, withNew), "group is receiving events from before its starting position")
		must(n.T, hasLog(n.db, "old, later"))
	})
}

func TestNewGroupBeginsOnBothBrokersOfAChange(t *testing.T) {
	asNewcomer(t, func(n newcomer) {
		from, to := n.broker("old"), n.broker("old")
		tr, err := route.New(map[string]transport.Transport{"from": from, "to": to}, "from", map[string]route.Topic{"starts": {Transport: "to", From: "from"}})
		must(n.T, err)
		n.mustRun(tr, withNew)
		if held, instances := from.Held()+to.Held(), count(n.T, n.db, "seambus_sagas"); held+instances != 0 {
			n.Errorf("%d events wait, and %d instances have started, want none", held, instances)
		}
	})
}

func TestTransportThatCannotBeginWithNewEventsIsRefused(t *testing.T) {
	asNewcomer(t, func(n newcomer) {
		_, err := n.run(struct{ transport.Transport }{n.broker("old")}, withNew)
		if err == nil {
			n.Fatal("the saga has run")
		}
		wantText(n.T, err.Error(), "starts/test", "begin_with: new", `transport "memory"`)
	})
}

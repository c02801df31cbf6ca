package saga_test

import (
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// lateCounter is a broker whose lag may be 15 seconds old.
type lateCounter struct{ *memory.Transport }

func (c lateCounter) Capabilities() transport.Capabilities {
	caps := c.Transport.Capabilities()
	caps.LagDelay = 15 * time.Second
	return caps
}

func TestHealthShowsOnlyAWaitThatIsLongerThanUsual(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, wrap := range map[string]func(*memory.Transport) transport.Transport{
		"exact lag": func(m *memory.Transport) transport.Transport { return m },
		"late lag":  func(m *memory.Transport) transport.Transport { return lateCounter{m} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { showsOnlyALongWait(t, wrap(memory.New())) })
		})
	}
}

func showsOnlyALongWait(t *testing.T, broker transport.Transport) {
	t.Helper()
	db := dialecttest.SQLite(t).Open(t)
	defer broker.Close()
	db.SetMaxOpenConns(1)
	box, err := outbox.New(db, broker)
	must(t, err)
	in, err := inbox.New(db)
	must(t, err)
	b, err := bus.New(broker, bus.WithInbox(in), bus.WithOutbox(box))
	must(t, err)
	must(t, newSaga().Register(b, box))
	go b.Run(await.RarePolls(t.Context()))
	defer b.Shutdown(t.Context())
	<-b.Ready()
	must(t, b.Pause(answers, "test"))
	must(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, answers, do("early")) }))
	must(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, starts, do("after x 1m")) }))
	await.Virtual(time.Minute + 20*time.Second)
	if wait := waitOf(t, b); wait != "" {
		t.Errorf("after 20 seconds health says %s", wait)
	}
	await.Virtual(time.Minute)
	wantText(t, waitOf(t, b), `deadline "x"`)
}

package watermillsql_test

import (
	"errors"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

func TestSubscriptionCountsAsAKeptConnection(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	conns := dbpool.Of(db).Connections()
	tr, err := settings().Open(t.Context(), on(db))
	if err != nil {
		t.Fatal(err)
	}
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sub.Subscribe(t.Context(), "orders"); err != nil || conns.Kept() != 1 {
		t.Errorf("%d connections are kept, want 1 (%v)", conns.Kept(), err)
	}
	if err := errors.Join(sub.Close(), tr.Close()); err != nil {
		t.Error(err)
	}
	await.That(t, "no connection is kept", func() bool { return conns.Kept() == 0 })
}

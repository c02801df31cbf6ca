package watchers_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/examples/watchers"
)

// cached is a kit with a catalog and its cache. Tea costs 100.
type cached struct {
	*bustest.Kit
	t      *testing.T
	prices *watchers.Cache[int64]
	loads  int
	loaded func() // runs once, between a read and its return
}

func withCache(t *testing.T, test func(c *cached)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &cached{Kit: bustest.New(t, bustest.WithConfig("testdata/seambus.yaml")), t: t}
		c.exec(pricesTable)
		c.prices = watchers.NewCache(c.Bus(), Prices, PriceChanged.PartitionKey, c.load)
		bus.Handle(c.Bus(), Offers, "catalog", Catalog{c.Outbox()}.OnOffer)
		test(c)
	})
}

func (c *cached) load(ctx context.Context, sku string) (cents int64, err error) {
	c.loads++
	err = c.DB().QueryRowContext(ctx, `SELECT cents FROM prices WHERE sku = $1`, sku).Scan(&cents)
	if then := c.loaded; then != nil {
		c.loaded = nil
		then()
	}
	return cents, err
}

func (c *cached) exec(statement string) {
	_, err := c.DB().Exec(statement)
	must(c.t, err)
}

func (c *cached) offer(sku string, cents int64) {
	c.Record(Offers, OfferMade{SKU: sku, Cents: cents})
	c.Settle()
}

func (c *cached) want(cents int64, loads int) {
	c.t.Helper()
	if got, err := c.prices.Get(c.t.Context(), "tea"); err != nil || got != cents || c.loads != loads {
		c.t.Errorf("got %d after %d loads, %v; want %d after %d", got, c.loads, err, cents, loads)
	}
}

func TestCacheKeepsNothingBeforeTheBusIsReady(t *testing.T) {
	withCache(t, func(c *cached) {
		c.want(100, 1)
		c.exec(`UPDATE prices SET cents = 110`)
		c.Start()
		c.want(110, 2)
	})
}

func TestCacheLoadsAgainAfterAChangeOrAMissedEvent(t *testing.T) {
	withCache(t, func(c *cached) {
		c.Start()
		c.want(100, 1)
		c.offer("coffee", 300)
		c.want(100, 1)
		c.offer("tea", 120)
		c.want(120, 2)
		c.exec(`UPDATE prices SET cents = 130`)
		c.Publish(newerPrices, priceRemoved{})
		c.Settle()
		c.want(130, 3)
	})
}

func TestCacheDoesNotKeepAValueThatChangedDuringItsLoad(t *testing.T) {
	withCache(t, func(c *cached) {
		c.Start()
		c.loaded = func() {
			c.offer("tea", 120)
			c.want(120, 2) // a second load overtakes the first
		}
		c.want(100, 2)
		c.want(120, 2)
	})
}

func TestCacheDoesNotKeepAnError(t *testing.T) {
	withCache(t, func(c *cached) {
		c.Start()
		c.exec(`DELETE FROM prices`)
		if _, err := c.prices.Get(c.t.Context(), "tea"); !errors.Is(err, sql.ErrNoRows) {
			c.t.Errorf("got %v, want no rows", err)
		}
		c.exec(`INSERT INTO prices VALUES ('tea', 100)`)
		c.want(100, 2)
	})
}

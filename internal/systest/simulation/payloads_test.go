package simulation_test

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/systest/simulation"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestLargePayloadsKeepThePromises(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	others := strings.Replace(uneven, ",large-payloads", "", 1) + ",sql,sagas,swap,schedules,follow-ups,outages,rate-limit,late-start"
	n, plans := 1, simulation.Plans(strings.Split(others, ",")...)
	for !plans.Example(n).HasAll("store-outages", "crashes", "permanent") {
		n++
	}
	h := simulation.Run(t, dialecttest.SQLite(t), plans.Example(n), *patience)
	if found := model.Check(h); len(found) > 0 {
		t.Fatalf("%s\n%v\nrepeat: make simulate DATABASE=sqlite SEED=%d WITHOUT=%s", report(h, found), plans.Example(n), n, others)
	}
	if h.Uploads == 0 {
		t.Errorf("no payload was uploaded in seed %d: choose another seed", n)
	}
}

package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/cmd/internal/drill"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestDrillAll(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		orders := testlevel.Size(60, 90, 300)
		db := d.Open(t)
		code, out, errOut := call(t, append(words(fmt.Sprint("drill all --for 120s --scale 100 --json --orders ", orders)), flagsOf(t, d)...)...)
		t.Log(out, errOut)
		var results []drill.Result
		if err := json.Unmarshal([]byte(out), &results); err != nil || code != exitOK || len(results) != 5 {
			t.Fatalf("exit %d, %v", code, err)
		}
		for _, r := range results {
			want := int64(orders)
			if r.Drill == drill.Rollback {
				want = want * 2 / 3
			}
			if r.Created != want || r.Effect != want || r.Lost+r.OutOfOrder != 0 || r.Faults == 0 {
				t.Errorf("%+v, want %d orders with their effects", r, want)
			}
			if r.Drill == drill.Outage && (r.Outside.Orders != orders/3 || r.During.Orders != orders*2/3 || r.During.P99 <= 0 || r.Outside.P50 <= 0) {
				t.Errorf("%+v and %+v, want the times of a third of the orders outside the outage, and of the others during it", r.Outside, r.During)
			}
			if (r.Drill == drill.RelayCrash || r.Drill == drill.ConsumerCrash) && r.Duplicates == 0 {
				t.Errorf("%s: nothing came twice, so nothing was proved", r.Drill)
			}
		}
		of, err := dialect.For(db)
		if err != nil {
			t.Fatal(err)
		}
		if v, err := dbschema.Of(of).Applied(t.Context(), db, dialect.SetOutbox, dialect.DefaultPrefix); err != nil || v != 0 {
			t.Errorf("the drill left tables in the database it was given: %d, %v", v, err)
		}
	})
}

func TestDrillUsage(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"drill"}, {"drill", "flood"}, {"drill", "all", "--orders", "0"}, {"drill", "all", "--scale", "0"}} {
		if code, _, _ := call(t, args...); code != exitUsage {
			t.Errorf("%v: exit %d, want %d", args, code, exitUsage)
		}
	}
}

// The drills run on a broker that a configuration names. Each has its own tables; all use one
// topic.
func TestDrillOnAConfiguredBroker(t *testing.T) {
	t.Parallel()
	testlevel.All(t)
	// Each key has a second order, which waits for the duplicate of the first. So a drill cannot end before it.
	orders := fmt.Sprint(testlevel.Size(90, 90, 200))
	file := writeConfig(t, "version: 1\ntransport: kafka://"+cluster(t, drill.Topic)[0]+"\n")
	code, out, errOut := call(t, "drill", "all", "--for", "60s", "--scale", "60", "--orders", orders, "--json", "--config", file)
	var results []drill.Result
	if err := json.Unmarshal([]byte(out), &results); err != nil || code != exitOK || len(results) != 5 {
		t.Fatalf("exit %d, %v: %s%s", code, err, out, errOut)
	}
	for _, r := range results {
		if r.Effect != r.Created || r.Effect == 0 || r.Lost+r.OutOfOrder != 0 || r.Faults == 0 {
			t.Errorf("%+v", r)
		}
		if (r.Drill == drill.RelayCrash || r.Drill == drill.ConsumerCrash) && r.Duplicates == 0 {
			t.Errorf("%s: nothing came twice, so nothing was proved", r.Drill)
		}
	}
	file = writeConfig(t, "version: 1\ntransport: kafka://"+cluster(t, "orders")[0]+"\n")
	if code, _, errOut := call(t, "drill", "rollback", "--config", file); code != exitFailed || !strings.Contains(errOut, drill.Topic) {
		t.Errorf("a missing topic: exit %d, %s", code, errOut)
	}
}

package bustest

import (
	"fmt"
	"strings"
	"testing"
)

// maxOrders ends a search that would take hours: seven independent deliveries have 5,040 orders.
const maxOrders = 1000

// EveryOrder finds race conditions by running scenario once for each order in which its events can
// be delivered. Events with the same topic and key stay in order, and all others can be reordered,
// including those that handlers record. A saga's deadline is delivered after the events recorded up
// to its due time, and before later ones. Each run is a subtest with its own synctest bubble and
// kit.
//
// With [WithDatabase] there is no bubble, and EveryOrder also overlaps each pair of deliveries: the
// second handler runs after the first has returned, but before its inbox transaction commits. This
// finds lost updates, which SQLite cannot reveal because it runs one transaction at a time. On
// MariaDB and MySQL, a pair in which one handler waits for the other's lock takes about two
// seconds.
//
// The scenario must be deterministic. It registers handlers, starts the kit, records events, calls
// [Kit.Settle] and checks the result. Events are delivered only during Settle, so those recorded
// before a call do not race with those recorded after it. If an attempt fails, other events
// continue during its retries. After each run, EveryOrder verifies that no event was lost, handled
// out of order or committed twice. A relay publishes different keys in any order, so
// [Kit.Duplicate] may affect a different message in each run.
//
// EveryOrder stops at the first failing run and prints its delivery order. It also fails the test
// if there are more than 1,000 orders, which allows about six independent deliveries, or about four
// with [WithDatabase]. Do not call it inside a bubble.
func EveryOrder(t *testing.T, scenario func(t *testing.T, k *Kit), opts ...Option) {
	t.Helper()
	runs, overlaps := 0, 0
	for plans := [][]step{nil}; len(plans) > 0; runs++ {
		if runs+len(plans) > maxOrders {
			t.Fatalf("bustest: the scenario has more than %d delivery orders: use fewer events, or call Settle between those that need not race", maxOrders)
		}
		o := &order{plan: plans[0]}
		passed := t.Run(fmt.Sprint("order ", runs+1), func(t *testing.T) {
			rehearse(t, "", func(t *testing.T, k *Kit) {
				t.Helper()
				o.takeOver(k)
				scenario(t, k)
			}, opts).check(t, nil)
		})
		switch {
		case !passed:
			t.Fatalf("bustest: the scenario fails with this order of deliveries:\n%s", o)
		case o.kit == nil:
			t.Fatal("bustest: -run cannot select a single delivery order, because each is discovered by an earlier run: select the whole test")
		case len(o.taken) < len(o.plan) || o.strayed:
			t.Fatalf("bustest: the scenario is not deterministic: it could not repeat\n%s", describeSteps(o.plan))
		}
		if o.overlapped {
			overlaps++
		}
		plans = append(plans[1:], o.others...)
	}
	if configure(opts).server == nil {
		t.Logf("bustest: %d orders; none with concurrent deliveries, because SQLite runs one transaction at a time: use WithDatabase to find lost updates", runs)
	} else {
		t.Logf("bustest: %d orders, %d of them with two deliveries at the same time", runs, overlaps)
	}
}

// step is one delivery, or two at the same time.
type step struct{ first, second *delivery }

// is compares steps of different runs.
func (s step) is(other step) bool {
	same := func(a, b *delivery) bool { return a == b || a != nil && b != nil && a.name == b.name }
	return same(s.first, other.first) && same(s.second, other.second)
}

func describeSteps(steps []step) string {
	lines := make([]string, len(steps))
	for i, s := range steps {
		if lines[i] = fmt.Sprintf("%3d. %s", i+1, s.first); s.second != nil {
			lines[i] += fmt.Sprintf("\n     concurrently, before that commits: %s", s.second)
		}
	}
	return strings.Join(lines, "\n")
}

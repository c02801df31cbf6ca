package scenarios_test

import (
	"flag"
	"time"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

var distant = flag.Bool("distant", false, "give the broker a round trip of 60 to 140 ms, and the database one of 5 ms")

// roundTrip is the range of the times that a request and its answer need in the network.
type roundTrip struct{ shortest, longest time.Duration }

var (
	toDistantBroker   = roundTrip{60 * time.Millisecond, 140 * time.Millisecond}
	toDistantDatabase = roundTrip{5 * time.Millisecond, 5 * time.Millisecond}
)

func (r roundTrip) plus(more roundTrip) roundTrip {
	return roundTrip{r.shortest + more.shortest, r.longest + more.longest}
}

// moveAway puts the network between the servers and all processes and commands. The test's own
// connections stay near.
func (w *world) moveAway() {
	behind, proxy := dialecttest.Behind(w.t, w.database)
	proxy.Delay(toDistantDatabase.shortest, toDistantDatabase.longest)
	w.database, w.roundTrip = behind, toDistantBroker
}

// newProxies returns a proxy for each address of the broker, and the addresses of the proxies.
func (w *world) newProxies() (proxies []*dialecttest.Proxy, addresses []string) {
	for _, address := range w.addresses {
		proxy := dialecttest.NewProxy(w.t, address)
		proxy.Delay(w.roundTrip.shortest, w.roundTrip.longest)
		proxies, addresses = append(proxies, proxy), append(addresses, proxy.Address())
	}
	return proxies, addresses
}

// Package bustest tests your event handling without any servers. It provides a bus on the memory
// transport, with an outbox and inbox in an in-memory SQLite database. Tests can inject faults,
// crash the process at each step of an event's path, and assert on what happened:
//
//	func TestBilling(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			k := bustest.New(t, bustest.WithConfig("seambus.yaml"))
//			bus.Handle(k.Bus(), Orders, "billing", charge)
//			k.Start()
//			k.Record(Orders, OrderPlaced{OrderID: 7})
//			k.Settle()
//			k.Handled().Type("order.placed").Key("7").Want(1)
//		})
//	}
//
// [WithConfig] applies your service's config file, but replaces its broker and databases.
//
// Inside a testing/synctest bubble, hours of backoff pass in seconds; outside one, everything runs
// in real time. [EveryCrash] runs a scenario once for each point at which a process can crash, and
// [EveryOrder] runs it once for each possible delivery order. [WithDatabase] uses your own
// PostgreSQL or MariaDB server, where transactions can also overlap.
//
// The kit imports modernc.org/sqlite, which registers the "sqlite" driver. If your program imports
// another driver with that name, such as github.com/glebarez/sqlite for GORM, database/sql panics
// with "Register called twice". In that case, test with -tags bustest_nodriver to make the kit use
// your driver.
package bustest

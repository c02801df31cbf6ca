// Package bustest helps applications test their event handling. It has a bus on the memory
// transport, with an outbox and an inbox on SQLite in memory. Tests can inject faults, crash the
// process at each step of an event's path, and check lists of what happened.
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
// [WithConfig] gives the test the rules of the service's file, without its broker and databases.
//
// Inside a testing/synctest bubble, hours of backoff pass in seconds. Outside of one,
// everything runs in real time. [EveryCrash] runs a scenario once for each step at which a process
// may crash. [EveryOrder] runs it once for each order in which its events may arrive. [WithDatabase]
// puts the kit on your own PostgreSQL or MariaDB, where transactions can also overlap.
//
// The kit imports modernc.org/sqlite, which registers the driver "sqlite". If your program imports
// another driver of that name, such as github.com/glebarez/sqlite for GORM, database/sql panics with
// "Register called twice". Test with -tags bustest_nodriver: the kit then uses your driver.
package bustest

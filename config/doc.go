// Package config opens the databases, outboxes, inbox, bus and broker that one file describes. To
// use another broker, change one line of the file. Most services call it through seambus.Open.
//
//	version: 1
//	service: fulfillment
//	transport: kafka://127.0.0.1:9092        # memory, sqs://eu-west-1, or kafka: with its settings below it
//	databases:
//	  main: {url: "${env:DATABASE_URL}"}
//	outboxes:
//	  default: {database: main, retention: 30d}
//	inbox: {database: main}
//	subscriptions:
//	  orders/fulfillment: {concurrency: 64, timeout: 30s, on_dead: pass}
//
//	cfg, err := config.Load("seambus.yaml")
//	stack, err := config.Open(ctx, cfg, memory.Driver, sqllog.Driver, kafka.Driver, sqs.Driver)
//	bus.Handle(stack.Bus(), Orders, "fulfillment", ...)
//	err = stack.Run(ctx)
//
// Environment variables override the file, and flags override both: SEAMBUS_TRANSPORT=memory, --set
// outboxes.default.retention=24h (see [Set]). A secret must be a reference to an environment
// variable or a file; a password in the file itself is refused. Secrets are never printed. All
// problems are reported together, with file and line. docs/tables/configuration.md lists every key.
//
// Drivers of other modules work in the same way as those of this module: see [transport.Driver].
// The program must import the drivers of its databases, as for database/sql.
//
// # Secrets that rotate
//
// Each new connection to a database or to Kafka reads the files of its user, password, token and
// certificates again. Any other change, such as a new host in a file that holds a URL, needs a
// restart. While the file of a secret or a certificate is missing or invalid, the last good value
// is used, and the log has a warning. The exceptions are sslrootcert, sslcert and sslkey in a
// database's URL: without these files new connections fail.
//
// Some connections are in use all the time, by a subscription or to receive PostgreSQL's
// notifications. Seambus replaces these within 1.25 times max_lifetime. Handlers keep running
// meanwhile, but a subscription needs a free connection in the pool to replace its old one. If your
// program opens the pool itself, these connections are not replaced.
package config

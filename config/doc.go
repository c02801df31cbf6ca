// Package config opens the databases, outboxes, inbox, bus and broker described by a YAML config
// file, so that switching brokers is a one-line change. Most services use it through seambus.Open.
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
// Environment variables (SEAMBUS_TRANSPORT=memory) override the file, and flags (--set
// outboxes.default.retention=24h; see [Set]) override both. Secrets must be references to
// environment variables or files: a plaintext password is rejected, and secrets are never printed.
// All problems are reported together, with file and line. docs/tables/configuration.md lists every
// setting.
//
// Third-party transports work like the built-in ones; see [transport.Driver]. As with database/sql,
// the program must import its database drivers.
//
// # Secret rotation
//
// Each new connection to a database or to Kafka rereads the files that contain its user, password,
// token and certificates. Any other change, such as a new host in a file that contains a URL,
// requires a restart. If a secret or certificate file is missing or invalid, Seambus logs a warning
// and uses the last valid value. The exceptions are sslrootcert, sslcert and sslkey in a database
// URL: without these files, new connections fail.
//
// Subscriptions and PostgreSQL notification listeners use long-lived connections. Seambus replaces
// these within 1.25 times max_lifetime. Handlers keep running meanwhile, but a subscription needs a
// free connection in the pool for the replacement. If your program opens the pool itself, these
// connections are not replaced.
package config

// Package clusters tests the promises of Seambus on replicated databases, a connection pooler, and
// clusters of Kafka, NATS and RabbitMQ. `make test-clusters` runs it and writes the results into
// docs/tables/results.md.
//
// Each case has its own database servers, two producers and two consumers. These are processes of
// the program in service, with default settings. On PostgreSQL they use a pool of pgx, and cancel
// some handlers in the middle of a statement. The case causes a fault under load, and fails
// unless it sees that the fault has happened. Package model then compares what the producers have
// committed with what the handlers have committed, and `seambus verify` must agree with it.
//
// Other cases follow the runbooks of the manual under the same load, with the real command.
//
// To add a case, write its fault and list it in cases_test.go, or in runbooks_test.go.
package clusters

// Package brokerdown tests that a service with an outbox starts while its broker is unreachable, on
// each transport that has a broker of its own.
package brokerdown

// Package standby tests that nothing is acknowledged while a synchronous standby does not answer. The
// tests change settings of the database server, so they start their own with scripts/services.
package standby

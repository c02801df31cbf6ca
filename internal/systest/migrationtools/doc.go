// Package migrationtools tests the files of `seambus migrate print` with goose and golang-migrate. Its
// tests have the build tag nightly, so that other runs do not compile these tools.
//
// Run it with make test-migration-tools.
package migrationtools

// Package migrationtools tests the files of `seambus migrate print` with goose and golang-migrate. It
// is a module of its own, so that users of Seambus do not inherit these tools.
package migrationtools

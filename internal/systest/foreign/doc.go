// Package foreign tests that clients which we did not write exchange events with Seambus. Its tests have
// the build tag nightly, because they download these clients.
//
// Run it with make test-foreign-clients.
package foreign

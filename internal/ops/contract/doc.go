// Package contract describes the events of a topic and finds changes that break deployed programs
// or events in transit.
//
// [Of] derives the contract of a topic from its Go types. [Contract.Write] and [Read] store it as a
// JSON file. [Compare] lists the changes between two contracts: which of them break something, and
// whether consumers must be deployed before producers.
//
// bustest.Contract does all of this in a test. `seambus contract diff` compares the files of
// another repository. Programs that only handle events do not need this package.
package contract

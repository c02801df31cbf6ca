// Package withbrokers has the tests of packages config, console, erase and verify that import a broker's
// client. Beside their packages they would put that client into the go.sum of every service.
package withbrokers

// Package consume has what the bus, the inbox and the middleware share about one delivery.
package consume

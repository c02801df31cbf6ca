// Package middleware provides the bus's retries, deduplication, dead letters and tracing as
// ordinary Watermill middleware, for use in a standalone Watermill router. Each one works on its
// own and runs the same code as the bus. To reproduce the bus's behavior, add them in this order,
// outermost first:
//
//	Recover      turns a panic anywhere below into an error
//	Trace        creates a span for the whole delivery
//	DeadLetter   writes a dead letter after the last attempt
//	Retry        decides whether and when there is another attempt
//	Attempts     counts handler calls before they are made
//	(yours)      runs for every attempt, outside the transaction
//	Dedup        skips handled events; an inbox does the same in its transaction
//	Timeout      limits the handler, not the transaction around it
//	Recover      makes a panic in the handler count as a failed attempt
package middleware

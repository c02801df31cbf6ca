// Package delivery passes messages from a broker to handlers. All transports use it. Each transport
// implements the interfaces [Source] and [Claim] for its broker.
//
// # Path of a message
//
//  1. Subscribe opens a [Source] and starts one worker. When the last idle worker takes a message, it
//     starts another one, up to the number of messages that may be in flight.
//  2. A worker takes a [Claim] with [Source.Next] and sends its message to the channel that
//     Subscribe has returned. Watermill's router receives the message and calls the handler.
//  3. The router acks or nacks the message. The worker calls Ack or Nack of the claim, which tells
//     the broker, and takes the next claim.
//
// A message can also be interrupted before the ack or nack. Then its context ends with a cause, and
// the worker passes the same cause to [Claim.Return]:
//
//   - transport.ErrLeaseLost: the source has called [Subscription.Revoke], because another member
//     may have received the message, or the grace of [Subscription.Move] is over;
//   - transport.ErrShutdown: the subscriber was closed, or its drain took too long;
//   - [ErrCrashed]: a test simulates a crash of the member.
//
// # Shutdown
//
// Drain stops taking messages. Workers return those that the router has not received. Drain waits
// for running handlers, at most until its context ends, and then for [Source.Flush]. Close
// interrupts the remaining handlers, calls [Source.Leave] and closes the channel. Flush and Leave
// together end at most stopping.Grace after the deadline of the drain.
package delivery

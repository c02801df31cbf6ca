// Package console serves web pages about the events in outboxes and inboxes: where an event is, why
// events became dead letters, and which events wait. Users who have the right can redrive and
// discard dead letters.
//
// Mount the handler in an admin service, behind its login:
//
//	pages, err := console.Handler(ctx, []console.Service{{Inbox: in, Outboxes: []*outbox.Operator{op}, Broker: t}},
//		console.WithUsers(func(r *http.Request) console.User {
//			who := session(r) // your own login
//			return console.User{Name: who.Name, Reads: true, Changes: who.OnCall}
//		}))
//	mux.Handle("/ops/events/", http.StripPrefix("/ops/events", pages))
//
// The command `seambus console` serves the same pages by itself.
//
// The pages work without JavaScript, and load nothing from other hosts. Every change is a POST
// request; the handler refuses it if it comes from another site. A payload is shown only when the
// user asks for it.
package console

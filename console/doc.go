// Package console serves web pages about the events in outboxes and inboxes: where an event is, why
// events became dead letters, and which events wait. Users who have the permission can redrive and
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
// The pages load nothing from other hosts. Without JavaScript they reload instead of updating in
// place. Every change is a POST request; the handler refuses it if it comes from another site.
// A payload is shown only to a user who has the right, and asks for it.
//
// The console shows at most 64 KiB of a payload. The indentation that it adds may take 256 KiB.
//
// The console groups dead letters with a similar error into a cause. To stay fast, it reads only a
// part of a large table:
//
//   - It ranks the causes by the latest 5,000 dead letters. A group's page shows 10 causes, and
//     ranks them by 1,000 of its dead letters.
//   - A search for an error reads the latest 300 dead letters, the latest one of up to 100 causes,
//     and the first 300 events that wait or were refused.
//   - A search for a key or a type reads the latest rows, and offers to read all.
//   - Above 3,000 events an hour, the overview counts a shorter time. The chart of the rate then has
//     estimates, and may begin at the console's start. The chart of the lag always begins there.
package console

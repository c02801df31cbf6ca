// Package console provides a web UI for outboxes and inboxes. It shows where an event is, why
// events were dead-lettered, and which events are waiting. Authorized users can redrive and discard
// dead letters.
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
// To run the console without writing code, use `seambus console`.
//
// The pages load nothing from other hosts. Without JavaScript, they reload instead of updating in
// place. Every change is a POST request, and cross-site requests are rejected. Payloads are shown
// only to authorized users, and only on request.
//
// A redrive or discard applies only to the events that the user has selected and confirmed, and a
// form that is submitted twice takes effect once. The handler keeps running redrives and submitted
// forms in memory, so route each user to one replica. If one of several services has a database that
// is down, the pages omit and name it.
//
// The console shows at most 64 KiB of a payload, plus up to 256 KiB of indentation.
//
// Dead letters with similar errors are grouped into a cause. To stay fast, the console samples
// large tables:
//
//   - It ranks the causes by the latest 5,000 dead letters. A group's page shows 10 causes, and
//     ranks them by 1,000 of its dead letters.
//   - A search for an error reads the latest 300 dead letters, the latest one of up to 100 causes,
//     and the first 300 waiting or rejected events.
//   - A search for a key or a type reads the latest rows, and offers to read all.
//   - A page of the audit log reads 5,000 entries, and offers to read all.
//   - Above 3,000 events per hour, the overview counts a shorter period. The throughput chart then
//     contains estimates, and may begin when the console started. The lag chart always does.
package console

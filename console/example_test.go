package console_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/transport/memory"
)

// Mount the console in an admin server, and map your own login to console users.
func ExampleHandler() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	cfg, err := config.Parse("seambus.yaml", []byte(`
version: 1
transport: memory
databases:
  main: {url: "sqlite://:memory:"}
inbox: {}
`))
	if err != nil {
		fmt.Println(err)
		return
	}
	stack, err := config.Open(ctx, cfg, memory.Driver)
	if err != nil {
		fmt.Println(err)
		return
	}
	defer stack.Close()

	pages, err := console.Handler(ctx, []console.Service{{Inbox: stack.Inbox()}},
		console.WithUsers(func(r *http.Request) console.User {
			name := r.Header.Get("X-Forwarded-User") // set by your authenticating proxy
			return console.User{Name: name, Reads: name != ""}
		}))
	if err != nil {
		fmt.Println(err)
		return
	}
	mux := http.NewServeMux()
	mux.Handle("/ops/events/", http.StripPrefix("/ops/events", pages))

	for _, user := range []string{"ada", ""} {
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/ops/events/dead", http.NoBody)
		r.Header.Set("X-Forwarded-User", user)
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, r)
		fmt.Printf("%q: %d\n", user, w.Code)
	}
	// Output:
	// "ada": 200
	// "": 403
}

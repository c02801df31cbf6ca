package health_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/transport/memory"
)

func ExampleHandler() {
	b, err := bus.New(memory.New())
	if err != nil {
		panic(err)
	}
	// In a service: http.Server{Addr: "127.0.0.1:8081", Handler: health.Handler(b)}
	w := httptest.NewRecorder()
	health.Handler(b).ServeHTTP(w, httptest.NewRequest(http.MethodGet, health.ReadyPath, nil))
	fmt.Print(w.Code, " ", w.Body)
	// Output: 503 {"status":"failing","problems":[{"part":"bus","blocks":true}]}
}

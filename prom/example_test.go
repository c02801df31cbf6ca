package prom_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"

	"github.com/seambus/seambus/prom"
)

func ExampleHandler() {
	// In a service, pass this mux to App.Serve.
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", prom.Handler())

	response := httptest.NewRecorder()
	mux.ServeHTTP(response, httptest.NewRequestWithContext(context.Background(), http.MethodGet, "/metrics", nil))
	fmt.Println(response.Code)
	// Output: 200
}

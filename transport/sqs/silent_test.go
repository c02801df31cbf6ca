package sqs

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestIdleConnectionsAreNotUsedAfterATimeout(t *testing.T) {
	t.Parallel()
	var opened atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			opened.Add(1)
		}
	}
	server.Start()
	defer server.Close()
	client, _, err := Connect(t.Context(), "eu-west-1", server.URL)
	if err != nil {
		t.Fatal(err)
	}
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	for _, ctx := range []context.Context{t.Context(), late, t.Context()} {
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, server.URL, nil)
		if resp, err := client.(*awssqs.Client).Options().HTTPClient.Do(req); err == nil {
			resp.Body.Close()
		}
	}
	if n := opened.Load(); n != 2 {
		t.Errorf("%d connections were opened, want one before the timeout and one after it", n)
	}
}

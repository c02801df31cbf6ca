package sqs

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"testing"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/seambus/seambus/internal/testkit/await"
)

// lateWriter is a connection whose goroutine gets no processor after it has sent the body.
type lateWriter struct {
	net.Conn
	resume <-chan struct{}
}

func (c lateWriter) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if bytes.HasSuffix(p, []byte("question")) {
		<-c.resume
	}
	return n, err
}

func TestAnAnswerThatBeginsBeforeTheRequestHasEndedArrivesWhole(t *testing.T) {
	t.Parallel()
	resume, finish := make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_ = http.NewResponseController(w).Flush()
		<-finish
		_, _ = io.WriteString(w, "answer")
	}))
	t.Cleanup(server.Close)
	client := renewing(awshttp.NewBuildableClient().WithTransportOptions(func(tr *http.Transport) {
		tr.DisableKeepAlives = true
		tr.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return lateWriter{conn, resume}, err
		}
	}))
	wrote := make(chan error, 1)
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{WroteRequest: func(w httptrace.WroteRequestInfo) { wrote <- w.Err }})
	req := smithyhttp.NewStackRequest().(*smithyhttp.Request)
	req.Method, req.ContentLength = http.MethodPost, int64(len("question"))
	req.URL.Scheme, req.URL.Host = "http", server.Listener.Addr().String()
	req, err := req.SetStream(strings.NewReader("question"))
	if err != nil {
		t.Fatal(err)
	}

	out, _, err := smithyhttp.NewClientHandlerWithOptions(client).Handle(ctx, req)
	close(resume)
	writeErr := await.Receive(t, "the request is written", wrote)
	close(finish)
	if err != nil || writeErr != nil {
		t.Fatalf("the call returned %v, and the request ended with %v", err, writeErr)
	}
	body := out.(*smithyhttp.Response).Body
	defer body.Close()
	if got, err := io.ReadAll(body); err != nil || string(got) != "answer" {
		t.Errorf("got %q, %v", got, err)
	}
}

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

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/seambus/seambus/internal/testkit/await"
)

// lateWriter is a connection whose goroutine gets no processor after it has sent the body.
type lateWriter struct {
	net.Conn
	end    string // of the body
	resume <-chan struct{}
}

func (c lateWriter) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if bytes.HasSuffix(p, []byte(c.end)) {
		<-c.resume
	}
	return n, err
}

// lateClient returns an HTTP client whose connections are lateWriters.
func lateClient(end string, resume <-chan struct{}) *awshttp.BuildableClient {
	return awshttp.NewBuildableClient().WithTransportOptions(func(tr *http.Transport) {
		tr.DisableKeepAlives = true
		tr.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return lateWriter{conn, end, resume}, err
		}
	})
}

// earlyServer begins its answer at once, and sends the body when finish is closed.
func earlyServer(t *testing.T, body string, finish <-chan struct{}) *httptest.Server {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_ = http.NewResponseController(w).Flush()
		<-finish
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return server
}

func TestAnAnswerThatBeginsBeforeTheRequestHasEndedArrivesWhole(t *testing.T) {
	t.Parallel()
	resume, finish := make(chan struct{}), make(chan struct{})
	server := earlyServer(t, "answer", finish)
	client := renewing(lateClient("question", resume))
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

func TestReceiveWithTheProgramsClientGetsAnAnswerThatBeginsEarly(t *testing.T) {
	t.Parallel()
	resume, finish := make(chan struct{}), make(chan struct{})
	server := earlyServer(t, `{"Messages": [{"MessageId": "m1"}]}`, finish)
	wrote := make(chan error, 1)
	var writeErr error
	// This step runs after the SDK has closed the request's body, and before it reads the answer.
	between := middleware.DeserializeMiddlewareFunc("between",
		func(ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler) (middleware.DeserializeOutput, middleware.Metadata, error) {
			out, metadata, err := next.HandleDeserialize(ctx, in)
			close(resume)
			defer close(finish)
			writeErr = await.Receive(t, "the request is written", wrote)
			return out, metadata, err
		})
	client := awssqs.New(awssqs.Options{
		Region: "us-east-1", BaseEndpoint: &server.URL, Credentials: aws.AnonymousCredentials{},
		HTTPClient: lateClient("}", resume), Retryer: aws.NopRetryer{},
	}, awssqs.WithAPIOptions(func(s *middleware.Stack) error { return s.Deserialize.Add(between, middleware.After) }))
	tr, err := New(client, WithSoleGroup("billing"))
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{WroteRequest: func(w httptrace.WroteRequestInfo) { wrote <- w.Err }})
	s := &source{client: tr.client, cfg: tr.cfg, queue: &queue{url: server.URL}, polls: ctx}

	msgs, err := s.poll(1)
	if len(msgs) != 1 || err != nil || writeErr != nil {
		t.Errorf("got %d messages and %v, and the request ended with %v; want one message and no error", len(msgs), err, writeErr)
	}
}

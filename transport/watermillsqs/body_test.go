package watermillsqs_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/watermillsqs"
)

// Package plainbody says how WriteTo can cut an answer, and a test of package sqs shows it.
func TestReceiveWithTheProgramsClientHasABodyWithoutWriteTo(t *testing.T) {
	t.Parallel()
	bodies := make(chan io.Reader, 1)
	answer := smithyhttp.ClientDoFunc(func(req *http.Request) (*http.Response, error) {
		if req.Header.Get("X-Amz-Target") != "AmazonSQS.ReceiveMessage" {
			const queue = `{"QueueUrl": "http://127.0.0.1/0/orders.fifo", "Attributes": {"FifoQueue": "true"}}`
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(queue))}, nil
		}
		select {
		case bodies <- req.Body:
		default:
		}
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
	})
	s := watermillsqs.Driver().(*watermillsqs.Settings)
	s.Client = awssqs.New(awssqs.Options{Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""), HTTPClient: answer})
	wmtest.Join(t, wmtest.Open(t, s, transport.Needs{}))
	if _, has := await.Receive(t, "a receive call", bodies).(io.WriterTo); has {
		t.Error("the body of the request has the method WriteTo")
	}
}

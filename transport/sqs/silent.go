package sqs

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
)

// renewingClient takes a new pool of connections after a call has timed out. If one connection is
// silent, the idle ones probably are too, and each of them would cost another timeout. The old pool
// closes its connections after their idle time.
type renewingClient struct {
	current atomic.Pointer[awshttp.BuildableClient]
}

func renewing(client aws.HTTPClient) aws.HTTPClient {
	buildable, ok := client.(*awshttp.BuildableClient)
	if !ok {
		return client
	}
	r := new(renewingClient)
	r.current.Store(buildable)
	return r
}

func (r *renewingClient) Do(req *http.Request) (*http.Response, error) {
	if req.Body != nil && req.Body != http.NoBody {
		req.Body = plainBody{req.Body}
	}
	client := r.current.Load()
	resp, err := client.Do(req)
	if errors.Is(err, context.DeadlineExceeded) {
		r.current.CompareAndSwap(client, client.WithTransportOptions())
	}
	return resp, err
}

// plainBody hides the method WriteTo of a request's body. The SDK closes the body when the answer
// begins. On a busy machine net/http may check only then that the body has ended. WriteTo would return
// an error, so net/http would close the connection, and the messages in the answer would stay
// invisible until their timeout.
type plainBody struct{ io.ReadCloser }

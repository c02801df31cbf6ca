package sqs

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"

	"github.com/seambus/seambus/transport/internal/plainbody"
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
	client := r.current.Load()
	resp, err := plainbody.Client{Next: client}.Do(req)
	if errors.Is(err, context.DeadlineExceeded) {
		r.current.CompareAndSwap(client, client.WithTransportOptions())
	}
	return resp, err
}

package sqs_test

import (
	"errors"
	"net"
	"net/http"
	"testing"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/reach"
)

// This test is not in package reach, because it would bring smithy into the go.sum of users of package pubsub.
func TestOnlySilenceAndFaultsOfAWSAreUnreachable(t *testing.T) {
	t.Parallel()
	of := func(service string, err error) error { return &smithy.OperationError{ServiceID: service, Err: err} }
	answer := func(status int, code string) error {
		return &smithyhttp.ResponseError{Response: &smithyhttp.Response{Response: &http.Response{StatusCode: status}}, Err: &smithy.GenericAPIError{Code: code}}
	}
	dial := &net.OpError{Op: "dial", Err: errors.New("no route to host")}
	for name, c := range map[string]struct {
		cause error
		want  bool
	}{
		"no route":            {dial, true},
		"no route to STS":     {of("STS", dial), true},
		"bad gateway":         {answer(502, "UnknownError"), true},
		"throttled":           {answer(400, "RequestThrottled"), true},
		"wrong credentials":   {answer(403, "InvalidClientTokenId"), false},
		"missing queue":       {answer(400, "QueueDoesNotExist"), false},
		"role is denied":      {of("STS", answer(403, "AccessDenied")), false},
		"no credentials":      {of("ec2imds", dial), false},
		"invalid port":        {&net.OpError{Op: "dial", Err: &net.AddrError{Err: "invalid port"}}, false},
		"refused certificate": {&net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")}, false},
	} {
		err := of("SQS", c.cause)
		got := reach.AWS(err)
		if errors.Is(got, transport.ErrUnreachable) != c.want || !errors.Is(got, err) || got.Error() != err.Error() {
			t.Errorf("%s: got %v, want the same error, and unreachable to be %v", name, got, c.want)
		}
	}
}

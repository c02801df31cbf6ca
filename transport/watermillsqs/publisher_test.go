package watermillsqs_test

import (
	"context"
	"errors"
	"testing"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

func TestErrorOfPublishSaysWhetherToPauseOrToGiveUp(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		code                      string
		ofSend, pauses, permanent bool
	}{
		{code: "ThrottlingException", ofSend: true, pauses: true},
		{code: "ExpiredTokenException", ofSend: true, pauses: true},
		{code: "AccessDenied", ofSend: true},
		{code: "InvalidParameterValue", ofSend: true, permanent: true},
		{code: "InvalidParameterValue"}, // of the search for the queue
	} {
		q, cause := newFakeSQS(), &smithy.GenericAPIError{Code: c.code}
		tr := wmtest.Open(t, settingsOn(func(ctx context.Context, input any) (any, error) {
			if _, sends := input.(*awssqs.SendMessageInput); sends == c.ofSend {
				return nil, cause
			}
			return q.answer(ctx, input)
		}), transport.Needs{})
		err := tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1"))
		if !errors.Is(err, cause) || errors.Is(err, transport.ErrUnavailable) != c.pauses || transport.Permanent(err) != c.permanent {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

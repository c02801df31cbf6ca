package watermillsqs_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

// The deadlines of a saga wait after each other error.
func TestOnlyARefusedRightRulesTheLagOut(t *testing.T) {
	t.Parallel()
	denied := &smithy.GenericAPIError{Code: "AccessDenied"}
	for cause, want := range map[error]bool{
		denied: true,
		&smithy.GenericAPIError{Code: "ExpiredTokenException"}: false,
		&smithy.OperationError{ServiceID: "STS", Err: denied}:  false,
	} {
		q := newFakeSQS()
		tr, err := settingsOn(func(ctx context.Context, input any) (any, error) {
			if _, counts := input.(*awssqs.GetQueueAttributesInput); counts {
				return nil, cause
			}
			return q.answer(ctx, input)
		}).Open(t.Context(), transport.Needs{Logger: slog.New(slog.DiscardHandler)})
		wmtest.Must(t, err)
		if _, err := tr.(transport.Lagger).Lag(t.Context(), "orders", "mail"); !errors.Is(err, cause) || errors.Is(err, errors.ErrUnsupported) != want {
			t.Errorf("%v: got %v", cause, err)
		}
		wmtest.Must(t, tr.Close())
	}
}

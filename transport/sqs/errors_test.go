package sqs_test

import (
	"errors"
	"testing"
	"testing/synctest"

	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"

	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/sqsapi"
	"github.com/seambus/seambus/transport/sqs"
)

// documented lists the SDK's errors for the operations that the transport calls.
var documented = []smithy.APIError{
	new(sqstypes.BatchEntryIdsNotDistinct), new(sqstypes.BatchRequestTooLong), new(sqstypes.EmptyBatchRequest), new(sqstypes.InvalidAddress),
	new(sqstypes.InvalidAttributeName), new(sqstypes.InvalidAttributeValue), new(sqstypes.InvalidBatchEntryId), new(sqstypes.InvalidIdFormat),
	new(sqstypes.InvalidMessageContents), new(sqstypes.InvalidSecurity), new(sqstypes.KmsAccessDenied), new(sqstypes.KmsDisabled),
	new(sqstypes.KmsInvalidKeyUsage), new(sqstypes.KmsInvalidState), new(sqstypes.KmsNotFound), new(sqstypes.KmsOptInRequired),
	new(sqstypes.KmsThrottled), new(sqstypes.MessageNotInflight), new(sqstypes.OverLimit), new(sqstypes.QueueDeletedRecently),
	new(sqstypes.QueueDoesNotExist), new(sqstypes.QueueNameExists), new(sqstypes.ReceiptHandleIsInvalid), new(sqstypes.RequestThrottled),
	new(sqstypes.ResourceNotFoundException), new(sqstypes.TooManyEntriesInBatchRequest), new(sqstypes.UnsupportedOperation),

	new(snstypes.AuthorizationErrorException), new(snstypes.BatchEntryIdsNotDistinctException), new(snstypes.BatchRequestTooLongException),
	new(snstypes.ConcurrentAccessException), new(snstypes.EmptyBatchRequestException), new(snstypes.EndpointDisabledException),
	new(snstypes.FilterPolicyLimitExceededException), new(snstypes.InternalErrorException), new(snstypes.InvalidBatchEntryIdException),
	new(snstypes.InvalidParameterException), new(snstypes.InvalidParameterValueException), new(snstypes.InvalidSecurityException),
	new(snstypes.KMSAccessDeniedException), new(snstypes.KMSDisabledException), new(snstypes.KMSInvalidStateException),
	new(snstypes.KMSNotFoundException), new(snstypes.KMSOptInRequired), new(snstypes.KMSThrottlingException), new(snstypes.NotFoundException),
	new(snstypes.PlatformApplicationDisabledException), new(snstypes.ResourceNotFoundException), new(snstypes.SubscriptionLimitExceededException),
	new(snstypes.ThrottledException), new(snstypes.TooManyEntriesInBatchRequestException), new(snstypes.TopicLimitExceededException),
	new(snstypes.UserErrorException), new(snstypes.ValidationException),
}

func TestEveryDocumentedErrorCodeHasAMeaning(t *testing.T) {
	t.Parallel()
	for _, err := range documented {
		if sqsapi.Meaning(err.ErrorCode()) == nil {
			t.Errorf("%T: the code %s is in no row of the table", err, err.ErrorCode())
		}
	}
}

// An outbox gives up an event that SNS refuses permanently, and publishes the next ones. It must
// not treat the refusal as an outage.
func TestEventRefusedBySNSIsNotSentAgain(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"ParameterValueInvalid", "ValidationException", "InvalidParameter", "UserError"} {
		faults := map[string]fakeaws.Faults{
			"entry": {Entry: func(op, _, body string) string {
				if op == "PublishBatch" && body == "a1" {
					return code
				}
				return ""
			}},
			"call": {Call: func(op string) error {
				if op == "PublishBatch" {
					return fakeaws.Error(code, "not this")
				}
				return nil
			}},
		}
		for where, fault := range faults {
			t.Run(code+"/"+where, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					b := fakeaws.New()
					b.Inject(fault)
					err := fanned(t, b, sqs.WithUnread(topic)).Publisher().Publish(topic, keyed("a", "a1"))
					if !errors.Is(err, transport.ErrRefused) || errors.Is(err, transport.ErrUnavailable) {
						t.Errorf("got %v, want a refusal", err)
					}
					if n := b.Calls()["PublishBatch"]; n != 1 {
						t.Errorf("it was sent %d times, want once", n)
					}
				})
			})
		}
	}
}

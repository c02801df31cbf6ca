// Package sqsapi reads the answers of SQS and SNS for both transports on them.
package sqsapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aws/smithy-go"

	"github.com/seambus/seambus/transport"
)

// errorCodes maps the documented error codes of SQS and SNS to errors of package transport. An
// unknown code counts as ErrUnavailable, so that the transport does not give up an event because of
// a new code.
var errorCodes = []struct {
	means error
	codes []string
}{
	{transport.ErrTooLarge, []string{"BatchRequestTooLong", "MessageTooLong", "RequestEntityTooLargeException"}},
	{transport.ErrRefused, []string{ // the request is wrong and stays wrong
		"BatchEntryIdsNotDistinct", "EmptyBatchRequest", "InvalidAddress", "InvalidAttributeName", "InvalidAttributeValue", "InvalidBatchEntryId",
		"InvalidMessageContents", "InvalidParameter", "InvalidParameterCombination", "InvalidParameterValue", "MissingParameter",
		"ParameterValueInvalid", "TooManyEntriesInBatchRequest", "UnsupportedOperation", "UserError", "ValidationError", "ValidationException",
		"InvalidIdFormat", "MessageNotInflight", "ReceiptHandleIsInvalid", // of a receipt handle
	}},
	{transport.ErrUnavailable, []string{ // the service, the account, the key, the queue or the topic can be put right
		"InternalError", "InternalFailure", "ServiceUnavailable", "RequestTimeoutException", "RequestAbortedException",
		"OverLimit", "RequestThrottled", "Throttled", "Throttling", "ThrottlingException", "ConcurrentAccess",
		"AccessDenied", "AccessDeniedException", "AuthorizationError", "ExpiredTokenException", "IncompleteSignature", "InvalidClientTokenId",
		"InvalidSecurity", "NotAuthorized", "OptInRequired", "RequestExpired", "UnrecognizedClientException",
		"KmsAccessDenied", "KmsDisabled", "KmsInvalidKeyUsage", "KmsInvalidState", "KmsNotFound", "KmsOptInRequired", "KmsThrottled",
		"KMSAccessDenied", "KMSDisabled", "KMSInvalidState", "KMSNotFound", "KMSOptInRequired", "KMSThrottling",
		"EndpointDisabled", "PlatformApplicationDisabled",
		"NonExistentQueue", "NotFound", "QueueDeletedRecently", "QueueDoesNotExist", "QueueNameExists", "ResourceNotFound", "ResourceNotFoundException",
		"FilterPolicyLimitExceeded", "SubscriptionLimitExceeded", "TopicLimitExceeded",
	}},
}

// lastPart removes the prefix of a code such as AWS.SimpleQueueService.BatchRequestTooLong.
func lastPart(code string) string { return code[strings.LastIndexAny(code, ".#")+1:] }

// Meaning returns the error of package transport for a code, and nil for an unknown code.
func Meaning(code string) error {
	for _, row := range errorCodes {
		if slices.Contains(row.codes, lastPart(code)) {
			return row.means
		}
	}
	return nil
}

// Classified wraps err in the meaning of code.
func Classified(code string, err error) error {
	return fmt.Errorf("%w: %w", cmp.Or(Meaning(code), transport.ErrUnavailable), err)
}

// OfCall classifies the error of a whole call. A nil err gives nil.
func OfCall(err error) error {
	if err == nil {
		return nil
	}
	return Classified(Code(err), err)
}

// Code returns the code of an error of AWS, or an empty string.
func Code(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode()
	}
	return ""
}

// OnlyThisTopic reports whether the queue or SNS topic of a call is missing, denies access, or cannot
// use its KMS key. Wrong or expired credentials have other codes.
func OnlyThisTopic(err error) bool {
	code := Code(err)
	return Denied(err) || !noCredentials(err) && (NotFound(err) || strings.Contains(strings.ToUpper(code), "KMS") || lastPart(code) == "QueueDeletedRecently")
}

// Denied reports whether SQS or SNS has refused a call because a right is missing.
func Denied(err error) bool {
	return !noCredentials(err) && slices.Contains([]string{"AccessDenied", "AccessDeniedException", "AuthorizationError", "NotAuthorized"}, lastPart(Code(err)))
}

// noCredentials reports whether err comes from a service that the SDK has asked for credentials. STS also
// says AccessDenied, if a role cannot be assumed.
func noCredentials(err error) bool {
	op, ok := errors.AsType[*smithy.OperationError](err)
	return ok && (op.ServiceID != "SQS" && op.ServiceID != "SNS" || noCredentials(op.Err))
}

// NotFound reports whether the queue, topic or subscription of a call does not exist.
func NotFound(err error) bool {
	return slices.Contains([]string{"NonExistentQueue", "QueueDoesNotExist", "NotFound", "NotFoundException"}, lastPart(Code(err)))
}

// Throttled reports whether AWS has refused a call because there are too many.
func Throttled(err error) bool { return strings.Contains(Code(err), "Throttl") }

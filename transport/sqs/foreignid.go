package sqs

import (
	"cmp"
	"crypto/md5"  //nolint:gosec // only recognizes the digests of other programs
	"crypto/sha1" //nolint:gosec // the same
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/aws/aws-sdk-go-v2/aws"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
)

// attrMessageID is the attribute in which a bridge passes on the id that it has chosen for a message.
const attrMessageID = "seambus_message_id"

// The values of [Queue.DeduplicationIDs].
const (
	uniqueIDs = "unique"
	reusedIDs = "reused"
)

func checkIDs(ids string) error {
	if ids != "" && ids != uniqueIDs && ids != reusedIDs {
		return fmt.Errorf("deduplication ids are %.40q, want %s or %s", ids, uniqueIDs, reusedIDs)
	}
	return nil
}

// foreignID returns the id of another producer's message. ids is the queue's [Queue.DeduplicationIDs].
//
// SQS remembers a deduplication id for five minutes, and perhaps only within one message group. So a
// producer may use it again for a new event, which an inbox would drop. It is the event's id only if it
// is known to be unique. Otherwise the id is that of the message, which is the same at each delivery.
func foreignID(m *sqstypes.Message, ids string) (id string, guessed bool) {
	dedup := system(m, sqstypes.MessageSystemAttributeNameMessageDeduplicationId)
	bridged := attribute(m, attrMessageID)
	switch {
	case dedup != "" && (ids == uniqueIDs || dedup == attribute(m, event.MetaID)):
		return dedup, false
	case dedup == "" || ids == reusedIDs || bridged != "":
		return cmp.Or(bridged, aws.ToString(m.MessageId)), false
	case hasUniqueID(dedup) && !isDigest(dedup, aws.ToString(m.Body)):
		return dedup, true
	}
	return aws.ToString(m.MessageId), true
}

func attribute(m *sqstypes.Message, name string) string {
	return aws.ToString(m.MessageAttributes[name].StringValue)
}

// hasOwnID reports whether an attribute has the event's id.
func hasOwnID(m *sqstypes.Message) bool {
	return attribute(m, attrUUID) != "" || attribute(m, event.MetaID) != ""
}

// warnOfGuess logs the first message whose id depends on the form of its deduplication id.
func (s *source) warnOfGuess(m *sqstypes.Message) {
	if s.warnedOfGuess || hasOwnID(m) {
		return
	}
	if _, guessed := foreignID(m, s.queue.ids); !guessed {
		return
	}
	s.warnedOfGuess = true
	key := "deduplication_ids in the settings of the queue"
	if s.queue.verbatim {
		key = "--deduplication-ids"
	}
	s.log.Warn("unknown whether another program's deduplication ids are unique, events may be repeated or dropped",
		"remedy", "set "+key+" to unique or reused; see docs/reference/sqs.md#ids-of-other-programs")
}

// uniqueID finds the well-known forms of unique ids, also after a prefix such as evt_. It leaves out
// forms that have no mark of their own, such as numbers and plain hexadecimal digits.
var uniqueID = regexp.MustCompile(`(?:^|[^0-9A-Za-z])(?:` +
	`(?i:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})|` + // UUID
	`(?i:[0-9a-f]{12}[47][0-9a-f]{3}[89ab][0-9a-f]{15})|` + // random UUID without hyphens
	`(?i:0[12][0-9a-hjkmnp-tv-z]{24})|` + // ULID or TypeID of the years 2004 to 2074
	`[1-9][0-9A-Za-z]{26}|` + // KSUID of the years 2018 to 2051
	`[c-f][0-9a-v]{18}[0g]` + // xid of the years 2021 to 2038
	`)(?:$|[^0-9A-Za-z])`)

// hasUniqueID reports whether s has a unique id. A long number or word is not one.
func hasUniqueID(s string) bool {
	found := uniqueID.FindString(s)
	isUUID := strings.Count(found, "-") >= 4
	return isUUID || strings.ContainsFunc(found, unicode.IsLetter) && strings.ContainsFunc(found, unicode.IsDigit)
}

var fromURLAlphabet = strings.NewReplacer("-", "+", "_", "/")

// isDigest reports whether a deduplication id has a usual digest of the body. It compares only the
// beginning, because a digest may be cut, or written as a UUID with its version.
func isDigest(dedup, body string) bool {
	const compared = 12
	data := []byte(body)
	byMD5, bySHA1, bySHA256 := md5.Sum(data), sha1.Sum(data), sha256.Sum256(data) //nolint:gosec // see the imports
	asHex, asBase64 := strings.ToLower(strings.ReplaceAll(dedup, "-", "")), fromURLAlphabet.Replace(dedup)
	return slices.ContainsFunc([][]byte{byMD5[:], bySHA1[:], bySHA256[:]}, func(sum []byte) bool {
		return strings.Contains(asHex, hex.EncodeToString(sum)[:compared]) || strings.Contains(asBase64, base64.StdEncoding.EncodeToString(sum)[:compared])
	})
}

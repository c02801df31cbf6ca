package brokers

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// number returns the value of a limit. It returns false for -1, which means no limit, and for an
// absent value.
func number(value string) (int64, bool) {
	n, err := strconv.ParseInt(value, 10, 64)
	return n, err == nil && n >= 0
}

// SQSRetention is the longest time for which a queue can keep a message.
const SQSRetention = 14 * 24 * time.Hour

// SQSWarnings names each attribute with which a queue can drop or hide events, apart from the
// redrive policy; see [SQSRedriveHarm].
func SQSWarnings(queue string, attrs map[string]string) (all []string) {
	warnIf := func(bad bool, format string, args ...any) {
		if bad {
			all = append(all, fmt.Sprintf("queue %q ", queue)+fmt.Sprintf(format, args...))
		}
	}
	if seconds, ok := number(attrs["MessageRetentionPeriod"]); ok {
		kept := time.Duration(seconds) * time.Second
		warnIf(kept < SQSRetention, "deletes events that have waited for %v, and no group reports this: set MessageRetentionPeriod to %.0f",
			kept, SQSRetention.Seconds())
	}
	if seconds, ok := number(attrs["DelaySeconds"]); ok {
		warnIf(seconds > 0, "hides each new event for %d seconds: set DelaySeconds to 0", seconds)
	}
	warnIf(attrs["ContentBasedDeduplication"] == "true", "%s", ContentDeduplicationHarm)
	return all
}

// ContentDeduplicationHarm follows the name of a queue or an SNS topic.
const ContentDeduplicationHarm = "has ContentBasedDeduplication, so it drops the second of two identical messages within five minutes if an external " +
	"producer sends them without a deduplication ID: turn it off, and make such producers send a UUID"

// leastReceives is the lowest maxReceiveCount of a redrive policy that keeps the order, and the highest
// that SQS allows.
const leastReceives = 1000

// SQSRedriveHarm says how the redrive policy of a queue breaks the order, or returns "".
func SQSRedriveHarm(queue string, attrs map[string]string) string {
	n, has := redriveAfter(attrs["RedrivePolicy"])
	if !has || n >= leastReceives {
		return ""
	}
	harm := "later messages of its key are handled first"
	if !strings.HasSuffix(queue, ".fifo") {
		harm = "the group never receives it"
	}
	return fmt.Sprintf("queue %q has a redrive policy that moves a message away after %d receives: then %s, and returning an "+
		"unhandled message also counts as a receive; set maxReceiveCount to %d", queue, n, harm, leastReceives)
}

// redriveAfter returns the number of receives in a redrive policy. The number may be written as a
// string.
func redriveAfter(policy string) (int, bool) {
	if policy == "" {
		return 0, false
	}
	var p struct {
		MaxReceiveCount json.RawMessage `json:"maxReceiveCount"`
	}
	if err := json.Unmarshal([]byte(policy), &p); err != nil {
		return 0, true // not readable: do not trust it
	}
	n, err := strconv.Atoi(strings.Trim(string(p.MaxReceiveCount), `"`))
	return n, err != nil || n > 0
}

package rabbitmq

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/transport"
)

const (
	// countDelay is how old a count of the management API may be. A quorum queue reports its counts
	// every five seconds, and the API collects the reports every five seconds.
	countDelay = 15 * time.Second
	// maxAnswer limits an answer of the management API.
	maxAnswer = 8 << 20
)

var (
	errNoManagement = fmt.Errorf("AMQP does not count unacknowledged messages: set management: %w", errors.ErrUnsupported)
	errNeverCounts  = fmt.Errorf("the management API does not count the queue's messages: enable its statistics: %w", errors.ErrUnsupported)
	errNoCount      = fmt.Errorf("%w: the management API has no recent count of the queue", transport.ErrUnavailable)
)

// report is a queue's latest report in the management API. The counts are missing in a queue's first
// seconds. If the broker's statistics are off, it has only State and Messages.
type report struct {
	State      string `json:"state"`
	Messages   *int64 `json:"messages"` // ready and unacknowledged
	Consumers  *int   `json:"consumers"`
	Reductions *int64 `json:"reductions"` // the work of the queue's process, which grows with each report
}

// worksUncounted reports whether the queue works and has no count. Without statistics, RabbitMQ 3.10
// says "live". That version has totals only in the list of all queues, which is too long to read each time.
func (r report) worksUncounted() bool {
	return (r.State == "running" || r.State == "live") && r.Messages == nil
}

// table is a JSON object. Some versions write an empty one as a list.
type table map[string]any

func (t *table) UnmarshalJSON(text []byte) error {
	if string(text) == "[]" {
		text = []byte("{}")
	}
	return json.Unmarshal(text, (*map[string]any)(t))
}

// get reads a resource of the virtual host from the management API. Errors leave out the body of the
// answer, which may come from any proxy.
func (t *rabbitTransport) get(ctx context.Context, into any, query url.Values, kind string, path ...string) error {
	s := t.dialer.current()
	secure, err := s.TLS.config()
	if err != nil {
		return err
	}
	parts := []string{strings.TrimSuffix(t.settings.Management, "/"), "api", kind, url.PathEscape(t.settings.VHost)}
	for _, part := range path {
		parts = append(parts, url.PathEscape(part))
	}
	address := strings.Join(parts, "/")
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return err
	}
	request.URL.RawQuery = query.Encode()
	request.SetBasicAuth(s.login())
	client := &http.Client{
		Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}, Timeout: callTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // the password is only for this address
	}
	answer, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("management API: %w", reach(err))
	}
	defer answer.Body.Close() //nolint:errcheck // it was only read
	switch code := answer.StatusCode; {
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		refused := fmt.Errorf("management API: status %d: check the password, and give the user the management tag", code)
		if lacksRight(answer.Body) {
			return fmt.Errorf("%w: %w", refused, errors.ErrUnsupported)
		}
		return refused
	case code >= http.StatusInternalServerError:
		return fmt.Errorf("management API: %w: status %d", transport.ErrUnreachable, code)
	case code != http.StatusOK:
		return fmt.Errorf("management API: status %d for %s: check that management and servers point to the same cluster", code, address)
	}
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxAnswer)).Decode(into); err != nil {
		return fmt.Errorf("management API: read %s: %w", address, reach(err))
	}
	return nil
}

// lacksRight reports whether an answer refuses a right to a user whose login has succeeded. A wrong
// password has the same status, but may pass, for example during a rotation.
func lacksRight(body io.Reader) bool {
	var refusal struct {
		Reason string `json:"reason"`
	}
	err := json.NewDecoder(io.LimitReader(body, maxAnswer)).Decode(&refusal)
	return err == nil && (refusal.Reason == "Not management user" || strings.HasPrefix(refusal.Reason, "User not authorised to access"))
}

// Lag returns the number of messages that a group has not finished; see [transport.Lagger]. Without
// the setting management, or if the API refuses a right or never counts, the error matches
// [errors.ErrUnsupported].
//
// Messages that wait in the queue or in this process count at once. Those that another process has
// prefetched count after 15 seconds at most, as LagDelay of [transport.Capabilities] says.
func (t *rabbitTransport) Lag(ctx context.Context, topic, group string) (int64, error) {
	if t.settings.Management == "" {
		return 0, fmt.Errorf("rabbitmq: %w", errNoManagement)
	}
	state, err := t.Inspect(ctx, topic, group)
	if err == nil && state.Lag < 0 {
		err = fmt.Errorf("rabbitmq: lag of group %q on topic %q: %w", group, topic, t.whyNoCount(ctx, t.settings.queue(topic, group)))
	}
	return state.Lag, err
}

// whyNoCount tells a count that is late from one that will never come. It asks twice, so that a new
// queue counts as late: on RabbitMQ 4.2 the first answer has totals, and on 3.10 the second has no state.
func (t *rabbitTransport) whyNoCount(ctx context.Context, name string) error {
	totals := url.Values{"disable_stats": {"true"}, "enable_queue_totals": {"true"}}
	for _, query := range []url.Values{totals, nil} {
		var info report
		if t.get(ctx, &info, query, "queues", name) != nil || !info.worksUncounted() {
			return errNoCount
		}
	}
	return errNeverCounts
}

// Inspect returns the lag and the members; see [transport.Inspector]. RabbitMQ 3.10 and 4.2 do not count
// the members that wait. The age of the oldest message is unknown. Without the setting management,
// the lag is unknown too.
func (t *rabbitTransport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	state := transport.GroupState{Lag: -1, Oldest: -1, Members: -1}
	name := t.settings.queue(topic, group)
	err := checkName("queue", name)
	var live amqp.Queue
	if err == nil {
		live, err = t.findQueue(ctx, name)
	}
	if answered(err, amqp.AccessRefused) { // some versions want the right to configure
		err = nil
	}
	if live.Consumers > 0 { // a queue that is slow to answer seems to have neither consumers nor messages
		state.Members = live.Consumers
	}
	if err == nil && t.settings.Management != "" {
		err = t.count(ctx, name, live, &state)
	}
	if err != nil {
		return state, fmt.Errorf("rabbitmq: inspect %q as %q: %w", topic, group, err)
	}
	return state, nil
}

// count sets the lag. AMQP's own count is never enough: it is zero while a member holds up to
// [prefetch] unfinished messages.
func (t *rabbitTransport) count(ctx context.Context, name string, live amqp.Queue, state *transport.GroupState) error {
	if held := t.held(name); held > 0 && live.Consumers > 0 { // this process is the active consumer
		state.Lag = int64(live.Messages + held)
		state.Local = true
		return nil
	}
	var info report
	// A broker without statistics asks the queue for its totals. Other brokers ignore the parameter.
	if err := t.get(ctx, &info, url.Values{"enable_queue_totals": {"true"}}, "queues", name); err != nil {
		return err
	}
	if info.Messages == nil || info.State != "running" || info.Reductions != nil && t.frozen(name, *info.Reductions) {
		return nil
	}
	state.Lag = max(*info.Messages, int64(live.Messages+t.held(name)))
	if state.Lag == 0 {
		state.Oldest = 0
	}
	// If AMQP has just found no consumer, the report may still count one that has stopped.
	foundByAMQP := live.Name != ""
	if state.Members < 0 && info.Consumers != nil && (*info.Consumers == 0 || !foundByAMQP) {
		state.Members = *info.Consumers
	}
	return nil
}

// held returns the number of unfinished messages of a queue in this process.
func (t *rabbitTransport) held(name string) (n int) {
	for key := range t.sources.Range {
		s := key.(*source)
		if current := s.session.Load(); s.queue.name == name && !current.ended.Load() {
			n += current.lanes.Len()
		}
	}
	return n
}

// sample identifies a report of a queue, and says when this process first saw it.
type sample struct {
	reductions int64
	seen       time.Time
}

// frozen reports whether the management API has shown the same report for longer than [countDelay]. It
// keeps showing the last one if the queue or the collector has stopped.
func (t *rabbitTransport) frozen(name string, reductions int64) bool {
	if last, ok := t.samples.Load(name); ok && last.(sample).reductions == reductions {
		return time.Since(last.(sample).seen) > countDelay
	}
	t.samples.Store(name, sample{reductions, time.Now()})
	return false
}

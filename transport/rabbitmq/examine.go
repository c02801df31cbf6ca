package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/transport"
)

// Examine checks the credentials, exchanges and queues; see [transport.Examiner]. Checking
// bindings, arguments and policies requires the management setting. It cannot check the user's
// permissions.
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	t, err := s.connect(ctx, needs)
	if err != nil {
		return err
	}
	return errors.Join(t.examine(ctx, needs), t.Close())
}

func (t *rabbitTransport) examine(ctx context.Context, needs transport.Needs) error {
	s := &t.settings
	e := &exam{t: t, needs: needs, began: time.Now(), managed: s.Management != "", unreadable: new(atomic.Pointer[error])}
	if !e.managed {
		e.unreadyf("unknown: whether the queues are bound, and whether arguments or policies drop messages; the lag is unknown too: set management")
	}
	queues := s.queues(needs)
	e.add(reportInOrder(needs, needs.Topics(), func(needs transport.Needs, topic string) *exam {
		part := e.part(needs)
		part.exchange(ctx, s.exchange(topic), part.t.needsNoGroup(topic) || slices.ContainsFunc(queues, func(q queue) bool { return q.topic == topic }))
		return part
	}))
	e.add(reportInOrder(needs, queues, func(needs transport.Needs, q queue) *exam {
		part := e.part(needs)
		part.queue(ctx, q)
		return part
	}))
	if !e.managed && len(needs.Subscriptions) > 0 && t.awaitsLostConsumers() {
		tellf(needs.Warn, "unknown: whether a policy sets %s: %s", disconnectedTimeout, disconnectedHarm)
	}
	if e.managed && e.missing {
		tellf(needs.Warn, "unknown: whether policies drop messages of the missing exchanges and queues: run `seambus create`, and check again")
	}
	if err := e.unreadable.Load(); err != nil {
		e.failf("bindings and policies are unknown: %w", *err)
	}
	return errors.Join(e.errs...)
}

// exam collects the findings of Examine. An error means that events can be lost or reordered, or do not
// arrive.
type exam struct {
	t       *rabbitTransport
	needs   transport.Needs
	began   time.Time
	managed bool // whether the management API can be asked
	missing bool // whether the program would create an exchange or a queue
	errs    []error

	unreadable *atomic.Pointer[error] // the first error of the management API, for all parts
}

// part returns the exam of one exchange or queue, which may run beside others.
func (e *exam) part(needs transport.Needs) *exam {
	return &exam{t: e.t, needs: needs, began: e.began, managed: e.managed && e.unreadable.Load() == nil, unreadable: e.unreadable}
}

// add takes over the findings of finished parts.
func (e *exam) add(parts []*exam) {
	for _, part := range parts {
		e.managed = e.managed && part.managed
		e.missing = e.missing || part.missing
		e.errs = append(e.errs, part.errs...)
	}
}

func (e *exam) failf(format string, args ...any) {
	e.errs = append(e.errs, fmt.Errorf(format, args...))
}

func tellf(to func(string), format string, args ...any) {
	if to != nil {
		to(fmt.Sprintf(format, args...))
	}
}

func (e *exam) unreadyf(format string, args ...any) {
	if e.needs.Unready != nil {
		tellf(e.needs.Unready, format, args...)
	} else {
		tellf(e.needs.Warn, format, args...)
	}
}

// exists reports the result of the search for an exchange or a queue. It returns true if the management
// API can be asked about it.
func (e *exam) exists(what string, err error) bool {
	switch {
	case isMissing(err) && e.t.settings.Create:
		e.missing = true
		tellf(e.needs.Missing, "%s", what)
	case isMissing(err):
		e.failf("%s does not exist: %s", what, createRemedy)
	case answered(err, amqp.AccessRefused) && !e.t.settings.Create: // some versions want the right to configure
		if !e.managed {
			e.unreadyf("unknown: whether %s exists: %v", what, err)
		}
		return e.managed
	case err != nil:
		e.failf("%s: %w", what, err)
	default:
		tellf(e.needs.Found, "%s exists", what)
		return e.managed
	}
	return false
}

// read asks the management API for definitions, which are current, unlike its statistics. After an error
// the API is not asked again.
func (e *exam) read(ctx context.Context, into any, kind string, path ...string) bool {
	if err := e.t.get(ctx, into, url.Values{"disable_stats": {"true"}}, kind, path...); err != nil {
		e.unreadable.CompareAndSwap(nil, &err)
		e.managed = false
	}
	return e.managed
}

type binding struct {
	Source string `json:"source"`
	Key    string `json:"routing_key"`
}

// getsAll reports whether a queue with these bindings gets all messages of an exchange.
func (t *rabbitTransport) getsAll(ctx context.Context, bindings []binding, exchange string) (bool, error) {
	if !slices.ContainsFunc(bindings, func(b binding) bool { return b.Source == exchange }) {
		return false, nil
	}
	var info struct {
		Type string `json:"type"`
	}
	err := t.get(ctx, &info, url.Values{"disable_stats": {"true"}}, "exchanges", exchange)
	return info.Type == amqp.ExchangeFanout || slices.Contains(bindings, binding{exchange, bindingKey(info.Type)}), err
}

// exchange checks an exchange. read is true if the program has a queue for it, or it needs none.
func (e *exam) exchange(ctx context.Context, name string, read bool) {
	what := fmt.Sprintf("exchange %q", name)
	var info struct {
		Type       string `json:"type"`
		Durable    bool   `json:"durable"`
		AutoDelete bool   `json:"auto_delete"`
		Internal   bool   `json:"internal"`
		Arguments  table  `json:"arguments"`
		Policy     string `json:"policy"`
	}
	var bindings []binding
	if !e.exists(what, e.t.findExchange(ctx, name)) || !e.read(ctx, &info, "exchanges", name) || !e.read(ctx, &bindings, "exchanges", name, "bindings", "source") {
		return
	}
	if problem := exchangeProblem(info.Type); problem != "" {
		e.failf("%s %s", what, problem)
	}
	if !info.Durable || info.AutoDelete || info.Internal {
		e.failf("%s must be a durable exchange that is neither auto-delete nor internal: recreate it", what)
	}
	if info.Type == amqp.ExchangeTopic && (e.needs.Relays || slices.ContainsFunc(e.needs.Publishes, func(topic string) bool { return e.t.settings.exchange(topic) == name })) {
		tellf(e.needs.Warn, "%s has the type topic, but events have no routing key: if this service publishes there, only queues that are bound with # receive its events", what)
	}
	if len(bindings) == 0 && !read {
		e.unreadyf("no queue is bound to %s, so its events wait in the outbox until a consumer's queue is bound", what)
	}
	var policy struct {
		Definition table `json:"definition"`
	}
	if info.Policy != "" && e.t.get(ctx, &policy, nil, "policies", info.Policy) != nil { // it needs the tag policymaker
		tellf(e.needs.Warn, "unknown: whether policy %.80q gives %s an alternate-exchange, which would accept events that no group receives", info.Policy, what)
	}
	if info.Arguments["alternate-exchange"] != nil || policy.Definition["alternate-exchange"] != nil {
		e.failf("%s has an alternate-exchange, so an event that no group receives counts as published: remove it", what)
	}
}

// definition describes a queue. Effective is nil if the policies are unknown.
type definition struct {
	Arguments      table  `json:"arguments"`
	Policy         string `json:"policy"`
	OperatorPolicy string `json:"operator_policy"`
	Effective      table  `json:"effective_policy_definition"`
}

func (e *exam) queue(ctx context.Context, q queue) {
	what, exchange := fmt.Sprintf("queue %q", q.name), e.t.settings.exchange(q.topic)
	var info definition
	var bindings []binding
	_, found := e.t.findQueue(ctx, q.name)
	if !e.exists(what, found) || !e.read(ctx, &info, "queues", q.name) || !e.read(ctx, &bindings, "queues", q.name, "bindings") {
		return
	}
	if bound, err := e.t.getsAll(ctx, bindings, exchange); err != nil {
		e.failf("the binding of %s is unknown: %w", what, err)
	} else if !bound {
		if e.t.settings.Create {
			tellf(e.needs.Missing, "the binding of %s", what)
		} else {
			e.failf("%s is not bound to exchange %q, so it misses events: %s", what, exchange, createRemedy)
		}
	}
	for _, b := range bindings {
		if b.Source != "" && b.Source != exchange {
			tellf(e.needs.Warn, "%s is also bound to exchange %.80q, whose messages count as events of topic %q", what, b.Source, q.topic)
		}
	}
	e.arguments(what, q, info.Arguments)
	if err := e.t.whyNoCount(ctx, q.name); errors.Is(err, errNeverCounts) {
		e.unreadyf("the lag of %s is unknown, so a saga's deadlines can fire before its waiting events are handled: %v", what, err)
	}
	e.awaitPolicies(ctx, q.name, &info)
	e.policies(q, policyNames(info.Policy, info.OperatorPolicy), info.Effective, info.Arguments)
	hasTimeout := info.Effective[disconnectedTimeout] != nil || info.Arguments["x-"+disconnectedTimeout] != nil
	if !q.dead && !hasTimeout && e.t.awaitsLostConsumers() {
		tellf(e.needs.Warn, "found no policy that gives %s a %s: %s", what, disconnectedTimeout, disconnectedHarm)
	}
}

const (
	disconnectedTimeout = "consumer-disconnected-timeout"
	disconnectedHarm    = "on RabbitMQ 4.3 and later, the loss of the active consumer's node can stop the group for 60 s, " +
		"and events can be reordered in that time: set it to 1000; see docs/reference/rabbitmq.md#rabbitmq-43"
)

// awaitsLostConsumers reports whether the server has version 4.3 or later, whose queues wait for a
// consumer on a lost node.
func (t *rabbitTransport) awaitsLostConsumers() bool {
	return !before43(t.version())
}

// version returns the server's version, or "" without a connection.
func (t *rabbitTransport) version() string {
	if c := t.requests.current.Load(); c != nil {
		return fmt.Sprint(c.Properties["version"])
	}
	return ""
}

// awaitPolicies is for RabbitMQ 3, which shows a queue's policies only in its statistics. A new queue
// has none yet. After an error the policies stay unknown.
func (e *exam) awaitPolicies(ctx context.Context, name string, info *definition) {
	for info.Effective == nil && e.t.get(ctx, info, nil, "queues", name) == nil {
		if info.Effective != nil || time.Since(e.began) > countDelay {
			return
		}
		select {
		case <-time.After(time.Second / 2):
		case <-ctx.Done():
		}
	}
}

// arguments refuses what a subscription refuses.
func (e *exam) arguments(what string, q queue, have table) {
	for _, problem := range q.problems(have, e.t.version(), e.t.settings.Retention) {
		e.failf("%s %s: %s", what, problem, argumentsRemedy)
	}
	if have["x-overflow"] == "reject-publish" && (have["x-max-length"] != nil || have["x-max-length-bytes"] != nil) {
		tellf(e.needs.Warn, "%s has a maximum length: while it is full, the topic rejects events, and other groups receive duplicates", what)
	}
	if members, _ := asNumber(have["x-quorum-initial-group-size"]); members == 1 {
		tellf(e.needs.Warn, "%s was created with only one replica, so a single disk failure loses its events: add members with `rabbitmq-queues grow`", what)
	}
	if q.dead && have[singleConsumer] == true {
		tellf(e.needs.Warn, "%s has %s, so only a consumer or a shovel can read its dead letters: once it is empty and the release "+
			"that created it will not run again, delete it and run `seambus create`", what, singleConsumer)
	}
}

func policyNames(policy, operatorPolicy string) string {
	switch {
	case operatorPolicy == "":
		return fmt.Sprintf("policy %.80q", policy)
	case policy == "":
		return fmt.Sprintf("operator policy %.80q", operatorPolicy)
	}
	return fmt.Sprintf("policy %.80q or operator policy %.80q", policy, operatorPolicy)
}

// policies judges what the policy and the operator policy of a queue say together. The lower of two
// limits applies, so the queue's own delivery limit does not protect it.
func (e *exam) policies(q queue, names string, effective, arguments table) {
	what, retention := fmt.Sprintf("queue %q", q.name), e.t.settings.Retention
	if effective == nil {
		e.unreadyf("unknown: whether policies drop messages of %s; the management API does not show them", what)
		return
	}
	before := len(e.errs)
	for _, key := range slices.Sorted(maps.Keys(effective)) {
		number, _ := effective[key].(float64)
		var harm string
		switch key {
		case "delivery-limit":
			if number >= 0 && number < deliveryLimit {
				harm = "consumer restarts delete waiting events"
			}
		case "max-length", "max-length-bytes":
			if effective["overflow"] == "reject-publish" {
				tellf(e.needs.Warn, "%s gives %s a %s: while it is full, the topic rejects events, and other groups receive duplicates", names, what, key)
			} else {
				harm = "without overflow reject-publish, a full queue deletes its oldest events"
			}
		case "message-ttl", "expires":
			harm = lifetimeHarm(q, key, number, retention)
		case "delayed-retry-type":
			if effective[key] != "disabled" {
				harm = "after a consumer restarts, later events are handled before its unacknowledged ones"
			}
		case "federation-upstream", "federation-upstream-set":
			harm = "events move between the federated queues in any order"
		}
		if harm != "" {
			e.failf("%s gives %s a %s: %s: remove it from the policy, or exclude this queue", names, what, key, harm)
		}
	}
	ttl, limited := effective["message-ttl"].(float64)
	if own, ok := asNumber(arguments["x-message-ttl"]); ok && (!limited || own < ttl) {
		ttl, limited = own, true
	}
	switch {
	case len(e.errs) > before:
	case retention == 0:
		tellf(e.needs.Found, "no policy drops messages of %s", what)
	case !limited || ttl > float64(retention.Milliseconds()):
		tellf(e.needs.Warn, "%s keeps messages for longer than the retention of %v, so `seambus erase` reports their expiry too early: "+
			"set retention and the queue's message-ttl to the same value", what, retention)
	default:
		tellf(e.needs.Found, "no policy drops messages of %s before the retention of %v", what, retention)
	}
}

// maxLifetime is the largest number of milliseconds that fits into a [time.Duration].
const maxLifetime = float64(math.MaxInt64 / time.Millisecond)

// lifetimeHarm says what the key message-ttl or expires does to q. It returns "" if the setting
// retention accepts this.
func lifetimeHarm(q queue, key string, milliseconds float64, retention time.Duration) string {
	lifetime := time.Duration(min(milliseconds, maxLifetime)) * time.Millisecond
	accepted := retention > 0 && lifetime >= retention
	switch {
	case key == "expires" && (!accepted || q.dead): // a queue for dead letters has no consumer, so it expires with new letters too
		return fmt.Sprintf("the queue is deleted with its events after %v without a consumer", lifetime)
	case !accepted:
		return fmt.Sprintf("events that wait for %[1]v are deleted (to accept this, set retention to %[1]v)", lifetime)
	}
	return ""
}

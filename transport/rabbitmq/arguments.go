package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	// deliveryLimit stands for no limit. Each stop of a consumer counts as a delivery of all that it has
	// prefetched, so RabbitMQ 4 with its default of 20 deletes waiting messages after some restarts. The
	// value -1 means no limit only since 4.0; on 3.10 it deletes a message at its first return.
	deliveryLimit = 1 << 30
	// consumerTimeout stands for no timeout. It is 24 days in milliseconds.
	consumerTimeout = math.MaxInt32

	singleConsumer = "x-single-active-consumer"
)

// queueArguments returns the arguments that a group's queue needs. Never change them: existing queues
// have them, and the broker refuses a declaration that differs.
func queueArguments() amqp.Table {
	return amqp.Table{"x-queue-type": "quorum", singleConsumer: true, "x-delivery-limit": int32(deliveryLimit)}
}

// newArguments returns the arguments with which q is created on this version of RabbitMQ.
func (q queue) newArguments(version string) amqp.Table {
	arguments := queueArguments()
	switch {
	case q.dead: // a quorum queue with a single active consumer refuses basic.get, which the broker's tools use
		delete(arguments, singleConsumer)
	case before43(version):
		// These versions do not compare this argument, so a declaration without it still succeeds.
		// Later ones may compare it, and take the timeout from the consumer.
		arguments["x-consumer-timeout"] = int32(consumerTimeout)
	}
	return arguments
}

// parseVersion returns the first numbers of a version of RabbitMQ. An unknown version is 0.0, so it counts as old.
func parseVersion(version string) (major, minor int) {
	_, _ = fmt.Sscanf(version, "%d.%d", &major, &minor)
	return major, minor
}

// before43 reports whether a version of RabbitMQ is older than 4.3.
func before43(version string) bool {
	major, minor := parseVersion(version)
	return major < 4 || major == 4 && minor < 3
}

// asNumber returns the value of an argument or of a policy's key, if that is a number.
func asNumber(value any) (float64, bool) {
	n, err := strconv.ParseFloat(fmt.Sprint(value), 64)
	return n, err == nil
}

// harmless are the other arguments that neither drop nor reorder events. A dead-letter exchange gets
// nothing, because Seambus rejects no message.
var harmless = []string{
	"x-consumer-timeout", "x-consumer-disconnected-timeout",
	"x-dead-letter-exchange", "x-dead-letter-routing-key", "x-dead-letter-strategy",
	"x-max-in-memory-bytes", "x-max-in-memory-length",
	"x-queue-leader-locator", "x-queue-master-locator", "x-quorum-initial-group-size", "x-quorum-target-group-size",
}

// problems says why q cannot keep the promises with these arguments on this version of RabbitMQ. They
// come from the management API or from declareQueue.
func (q queue) problems(have map[string]any, version string, retention time.Duration) (all []string) {
	if have["x-queue-type"] != "quorum" {
		all = append(all, "is not a quorum queue, so it can lose events if its node fails")
	}
	if have[singleConsumer] != true && !q.dead {
		all = append(all, "lacks x-single-active-consumer, so events with the same key are handled out of order")
	}
	major, _ := parseVersion(version)
	limit, _ := asNumber(have["x-delivery-limit"])
	unlimited := limit == -1 && major >= 4
	if limit < deliveryLimit && !unlimited {
		all = append(all, fmt.Sprintf("lacks x-delivery-limit %d, so consumer restarts can delete waiting events", deliveryLimit))
	}
	needed, rejects := queueArguments(), have["x-overflow"] == "reject-publish"
	for _, name := range slices.Sorted(maps.Keys(have)) {
		ignoredByBroker := !strings.HasPrefix(name, "x-")
		limitsLength := name == "x-overflow" || name == "x-max-length" || name == "x-max-length-bytes"
		accepted := needed[name] != nil || ignoredByBroker || slices.Contains(harmless, name) || limitsLength && rejects
		switch {
		case name == "x-message-ttl", name == "x-expires":
			milliseconds, _ := asNumber(have[name])
			if harm := lifetimeHarm(q, strings.TrimPrefix(name, "x-"), milliseconds, retention); harm != "" {
				all = append(all, fmt.Sprintf("has the argument %q, so %s", name, harm))
			}
		case !accepted:
			all = append(all, fmt.Sprintf("has the argument %.80q, which may drop or reorder events", name))
		}
	}
	return all
}

// errUnfit marks an existing exchange or queue that cannot keep the promises.
var errUnfit = errors.New("has different properties than Seambus requires")

// declareQueue creates q, or checks the arguments that it has. AMQP cannot ask for them, but the broker
// refuses a declaration with the first one that differs. So declareQueue takes over that value, and
// repeats until the broker agrees.
func (t *rabbitTransport) declareQueue(ctx context.Context, q queue, missing bool) error {
	conn, err := t.requests.get(ctx)
	if err != nil {
		return err
	}
	arguments, version := queueArguments(), fmt.Sprint(conn.Properties["version"])
	if missing || q.dead {
		arguments = q.newArguments(version)
	}
	learned := make(map[string]bool)
	for {
		err := t.request(ctx, func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(q.name, true, false, false, false, arguments)
			return err
		})
		if err == nil {
			break
		}
		name, value, complete := difference(err)
		if name == singleConsumer && q.dead && !complete { // an existing queue of dead letters may have this argument
			value, complete = true, true
		}
		switch {
		case !answered(err, amqp.PreconditionFailed):
			return err
		case !complete || !strings.HasPrefix(name, "x-") || learned[name]:
			return fmt.Errorf("%w: %s: %w", errUnfit, argumentsRemedy, err)
		case value == nil:
			delete(arguments, name)
		default:
			arguments[name] = value
		}
		learned[name] = true
	}
	if problems := q.problems(arguments, version, t.settings.Retention); problems != nil {
		return fmt.Errorf("%w: it %s: %s", errUnfit, strings.Join(problems, "; it "), argumentsRemedy)
	}
	return nil
}

var (
	differingName = regexp.MustCompile(`inequivalent arg '([\w-]+)'`)
	currentValue  = regexp.MustCompile(` but current is (?:(none)|(?:the value )?'([^']*)'(?: of type '(\w+)')?)$`)
)

// difference returns the property for which the broker has refused a declaration, and its current
// value, or nil if it has none. The broker cuts its answer after 255 bytes; complete is then false.
func difference(err error) (name string, value any, complete bool) {
	refusal, ok := errors.AsType[*amqp.Error](err)
	if !ok {
		return "", nil, false
	}
	named, current := differingName.FindStringSubmatch(refusal.Reason), currentValue.FindStringSubmatch(refusal.Reason)
	switch {
	case named == nil:
		return "", nil, false
	case current == nil || current[1] != "":
		return named[1], nil, current != nil
	}
	name, text, kind := named[1], current[2], current[3]
	number, notNumber := strconv.ParseInt(text, 10, 64)
	switch {
	case kind == "longstr":
		return name, text, true
	case notNumber == nil:
		return name, number, true
	case text == "true" || text == "false":
		return name, text == "true", true
	}
	return name, text, true
}

// exchangeProblem says why an exchange of this type cannot be a topic, or returns "".
func exchangeProblem(kind string) string {
	if kind == amqp.ExchangeFanout || kind == amqp.ExchangeTopic {
		return ""
	}
	return fmt.Sprintf("has the type %.80q, so no binding delivers all its messages to a group: bind a fanout exchange to it, and specify that one in topics", kind)
}

// bindingKey returns the key with which a queue gets all messages of an exchange of this type.
func bindingKey(kind string) string {
	if kind == amqp.ExchangeFanout {
		return ""
	}
	return "#"
}

// declareExchange creates a fanout exchange, or checks the existing one. It returns the type.
func (t *rabbitTransport) declareExchange(ctx context.Context, name string) (string, error) {
	declare := func(kind string) error {
		return t.request(ctx, func(ch *amqp.Channel) error { return ch.ExchangeDeclare(name, kind, true, false, false, false, nil) })
	}
	kind := amqp.ExchangeFanout
	err := declare(kind)
	if property, current, complete := difference(err); property == "type" && complete {
		kind = fmt.Sprint(current)
		if problem := exchangeProblem(kind); problem != "" {
			return "", fmt.Errorf("%w: it %s", errUnfit, problem)
		}
		err = declare(kind)
	}
	if answered(err, amqp.PreconditionFailed) {
		err = fmt.Errorf("%w: %s: %w", errUnfit, exchangeRemedy, err)
	}
	if err != nil {
		return "", err
	}
	return kind, nil
}

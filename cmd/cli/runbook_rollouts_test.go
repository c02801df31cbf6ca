package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// These tests stand still in the middle of the rollouts of docs/operations/change-broker.md. The topic is
// quiet, so no progress of the group hides a false alarm.

// atStep writes the files of a step. Step 0 is before the change.
func (r *runbook) atStep(services string, step int) {
	old, second := fmt.Sprintf("transport: %q", slowLog), fmt.Sprintf("transports: {new: %q}", secondLog)
	r.configure(services, map[int][]string{
		0: {old, "transports:", "topics:"},
		1: {old, second, "topics: {orders: {transport: new, from: sql}}"},
		4: {old, second, "topics: {orders: {transport: new}}"},
		6: {"transport: new", second, "topics:"},
	}[step]...)
}

// rollout is a quiet system in a change of broker.
type rollout struct {
	*runbook

	events []string
}

func inRollout(t *testing.T, steps func(*rollout)) {
	inBubble(t, func(book *runbook) {
		r := &rollout{runbook: book}
		r.configure("billing", "defaults:") // no call is long
		r.start("billing")
		r.start("shop")
		r.flows()
		r.atStep("shop billing", 1)
		r.create(shopAndBilling)
		steps(r)
	})
}

// flows lets billing handle one more event, and then waits for longer than any limit of the status.
func (r *rollout) flows() {
	r.Helper()
	r.events = append(r.events, string(rune('a'+len(r.events)))+"1")
	r.publish(r.events[len(r.events)-1])
	r.consume(strings.Join(r.events, " "))
	await.Virtual(4 * time.Minute)
}

// alarms runs the status with the files of each of these steps.
func (r *rollout) alarms(when string, want []alarm, steps ...int) (text string) {
	r.Helper()
	for _, step := range steps {
		r.atStep("shop billing", step)
		for _, files := range []string{" --config billing.yaml", shopAndBilling} {
			var found []alarm
			if found, text = r.alarmsOf("status --json", files); !slices.Equal(found, want) {
				r.Errorf("%s: status%s of step %d reports %q, want %q:\n%s", when, files, step, found, want, text)
			}
			r.wantNoRepair(when, text)
		}
	}
	return text
}

// roll deploys the files of a step, and checks the system while both processes run, and afterwards.
func (r *rollout) roll(services string, step int, files ...int) {
	r.Helper()
	for name := range strings.FieldsSeq(services) {
		r.atStep(name, step)
		r.start(name)
		r.flows()
		r.alarms(fmt.Sprintf("%s has a canary of step %d", name, step), nil, files...)
		for _, p := range r.running[name] {
			for _, problem := range p.Bus().Health(r.Context()) {
				if problem.Blocks || !normalWait.MatchString(problem.Err.Error()) {
					r.Errorf("%s of step %d is not healthy: %v", name, step, problem)
				}
			}
		}
		r.stop(name)
		r.flows()
		r.alarms(fmt.Sprintf("%s is at step %d", name, step), nil, files...)
	}
}

// normalWait is what the runbook announces for step 2. It gives advice only for an idle topic.
var normalWait = regexp.MustCompile(`change of broker waits.*(no producer is known to publish to new yet; if the topic is idle, [^"]*|arrived only on sql|finished the earlier events on sql)("|$)`)

func (r *rollout) wantNoWarning() {
	r.Helper()
	for line := range strings.Lines(r.log.String()) {
		if !strings.Contains(line, "level=INFO") && !normalWait.MatchString(line) {
			r.Errorf("the log has: %s", line)
		}
	}
}

func TestNoRolloutOfAChangeOfBrokerRaisesAnAlarm(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	for _, order := range []string{"shop billing", "billing shop"} {
		t.Run(order, func(t *testing.T) {
			inRollout(t, func(r *rollout) {
				r.roll(order, 1, 0, 1)
				r.awaitChange("remove from: sql")
				r.roll(order, 4, 0, 1, 4)
				wantText(r.T, r.alarms("the files are two steps behind", nil, 0), "unknown: billing: The group has moved to transport new")
				r.roll(order, 6, 4, 6)
				r.wantNoWarning()
				wantText(r.T, r.log.String(), "relay waits for the end of a rollout", "relay no longer waits")
				r.stop("billing")
				await.Virtual(4 * time.Minute)
				r.alarms("the group is stopped", []alarm{"stopped"}, 0, 1, 4, 6)
			})
		})
	}
}

func TestGoingBackFromAChangeOfBrokerRaisesNoAlarm(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	inRollout(t, func(r *rollout) {
		for _, order := range []string{"shop billing", "billing shop"} {
			r.atStep("shop billing", 1)
			r.deploy("shop billing")
			r.flows()
			r.roll(order, 0, 0, 1)
		}
		r.wantNoWarning()
		r.stop("billing")
		await.Virtual(4 * time.Minute)
		r.alarms("the group is stopped", []alarm{"stopped"}, 0, 1)
	})
}

func TestMessagesOnTheBrokerThatAGroupDoesNotReadAreNotAlwaysCopies(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	inRollout(t, func(r *rollout) {
		r.deploy("shop")
		r.flows()
		wantText(r.T, r.run("status"+shopAndBilling, exitOK), "Messages are waiting on the group's new broker")
		r.run("status --config billing.yaml", exitUnknown, "Add the configuration of each producer")

		r.atStep("shop", 4) // too early
		r.deploy("shop")
		r.publish("z1")
		r.atStep("shop", 1)
		await.Virtual(170 * time.Second)
		r.run("status"+shopAndBilling, exitOK)
		await.Virtual(20 * time.Second)
		r.run("status"+shopAndBilling, exitWrong, "no progress was seen", "Messages are waiting on the group's new broker")
	})
}

func TestEventsThatAMiddlewareDropsRaiseNoAlarmInAChangeOfBroker(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	inRollout(t, func(r *rollout) {
		r.middleware = append(r.middleware, func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) {
				if strings.Contains(string(msg.Payload), `"x`) {
					return nil, nil
				}
				return next(msg)
			}
		})
		r.atStep("billing", 0)
		r.deploy("billing")
		r.publish("x1") // it leaves no note
		r.flows()
		for i, rollout := range []struct {
			service string
			step    int
		}{{"shop", 1}, {"billing", 1}, {"billing", 4}} {
			r.atStep(rollout.service, rollout.step)
			r.deploy(rollout.service)
			r.publish(fmt.Sprint("x", i+2))
			r.flows()
			r.atStep("billing", 1)
			r.run("status"+shopAndBilling, exitOK)
		}
	})
}

func TestARelayThatSkipsAStepGetsAnErrorWithTheRemedy(t *testing.T) {
	testlevel.Long(t)
	inRollout(t, func(r *rollout) {
		r.atStep("shop", 4)
		r.start("shop")
		r.flows()
		const remedy = "stop the other relay first"
		wantText(r.T, r.log.String(), remedy, "docs/operations/change-broker.md")
		wantText(r.T, fmt.Sprint(r.running["shop"][1].Bus().Health(r.Context())), remedy)
	})
}

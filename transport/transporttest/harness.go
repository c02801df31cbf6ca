// Package transporttest is the conformance suite for transports. It tests the contract of
// [transport.Transport] in isolation, without a bus. To use it, describe your transport in a
// [Harness] and call [Run]:
//
//	func TestConformance(t *testing.T) {
//		transporttest.Run(t, transporttest.Harness{
//			Open: func(ctx context.Context, _ transport.Transport) (transport.Transport, error) {
//				return mybroker.Connect(ctx, address)
//			},
//			Declares: []transporttest.Feature{transporttest.Bytes, transporttest.Delay},
//		})
//	}
//
// Cases for a capability that the harness does not declare are skipped, and cases for a declared
// capability that does not work fail. Either way, the output names the capability.
//
// The cases are reliable on a slow machine as long as the transport's leases and timeouts are long.
// Either use a testing/synctest bubble, or open the transport with long leases and expire them in
// [Harness.Crash]. Only the case "a lease does not end while its handler runs", which holds a
// message for 60 units, needs a short lease to be meaningful.
//
// Every ordering case ends with two members, neither of which may receive a message while an
// earlier one with the same key is unfinished. A transport whose members simply compete for one
// queue fails all of them.
//
// The case with 16 publishers sends fewer messages with -short, and more if the environment
// variable SEAMBUS_TEST_SOAK is set.
package transporttest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// Feature is a capability that some brokers do not have.
type Feature string

// The capabilities that a harness may declare.
const (
	// Bytes means that empty, NUL and invalid UTF-8 payloads and unusual header values arrive
	// unchanged.
	Bytes Feature = "bytes"
	// Delay means that a nack's delay is honored, up to the transport's MaxDelay.
	Delay Feature = "delay"
	// Deliveries means that redeliveries are counted.
	Deliveries Feature = "deliveries"
	// Leases means that a lease can be lost while its handler runs. It requires Harness.ExpireLease.
	Leases Feature = "leases"
	// Crash means that a member can stop without settling its messages. It requires Harness.Crash.
	Crash Feature = "crash"
	// Restart means that the broker can be restarted. It requires Harness.Restart.
	Restart Feature = "restart"
	// Outage means that the broker can be unreachable while a member shuts down. It requires
	// Harness.Disconnect.
	Outage Feature = "outage"
	// Settled means that [transport.OnSettled] works. Non-durable transports must declare it.
	Settled Feature = "settled"
	// Limits means that messages exceeding the transport's Limits are rejected. Do not declare it
	// for a transport without limits.
	Limits Feature = "limits"
	// Lag means that the transport implements [transport.Lagger].
	Lag Feature = "lag"
	// Beginning means that the transport implements [transport.Beginner].
	Beginning Feature = "beginning"
)

// Harness connects the suite to one transport.
type Harness struct {
	privateAPI

	// Open returns a new connection to the broker, which the suite closes. All connections within a
	// case must reach the same broker. first is the case's first connection, or nil in the first
	// call. A transport that embeds its own broker should return first.
	Open func(ctx context.Context, first transport.Transport) (transport.Transport, error)
	// Topic returns a topic that no other case uses. By default the topics are "t1", "t2" and so
	// on.
	Topic func(ctx context.Context) (string, error)
	// Declares lists the capabilities of the transport.
	Declares []Feature
	// Unit is the suite's base time interval, which should be short for this transport. The suite
	// waits several units for messages that must arrive, and one unit for messages that must not.
	// The default is 100 ms. With Bubble, time is virtual.
	Unit time.Duration
	// Bubble runs every case in a testing/synctest bubble.
	Bubble bool

	// ExpireLease expires the lease of an in-flight message.
	ExpireLease func(t transport.Transport, topic, group, id string) error
	// Crash stops the members that t has in a group, as if their process had crashed. Their messages
	// must be redelivered within Patience.
	Crash func(t transport.Transport, group string) error
	// Restart stops the broker and starts it again. No other case of this [Run] runs meanwhile.
	Restart func(ctx context.Context) error
	// Disconnect makes the broker unreachable for t until reconnect is called. No other case of this
	// [Run] runs meanwhile.
	Disconnect func(t transport.Transport) (reconnect func())
	// Faults lists cases that fail because of a bug in an emulator of the broker, with a
	// description of the bug. These cases are skipped. Leave it empty for the real broker.
	Faults map[string]string
	// Exceptions lists cases that the transport fails by design, with a description of what it does
	// instead. These cases are skipped. Ordering cases cannot be listed; declare Unordered instead.
	Exceptions map[string]string
	// Patience is the timeout for messages that must arrive, and only guards against hangs. The
	// default is 300 units and, without Bubble, at least two minutes.
	Patience time.Duration
}

func (h *Harness) withDefaults() *Harness {
	c := *h
	c.Unit = cmp.Or(c.Unit, 100*time.Millisecond)
	patience := 300 * c.Unit
	if !c.Bubble {
		patience = max(patience, 2*time.Minute)
	}
	c.Patience = cmp.Or(c.Patience, patience)
	if c.Topic == nil {
		var n atomic.Int64
		c.Topic = func(context.Context) (string, error) { return fmt.Sprintf("t%d", n.Add(1)), nil }
	}
	return &c
}

// validate returns an error for capabilities that the harness declares but cannot test.
func (h *Harness) validate() error {
	var errs []error
	if h.Open == nil {
		errs = append(errs, errors.New("harness: Open is nil"))
	}
	function := map[Feature]bool{Leases: h.ExpireLease != nil, Crash: h.Crash != nil, Restart: h.Restart != nil, Outage: h.Disconnect != nil}
	for _, f := range h.Declares {
		if ok, needed := function[f]; needed && !ok {
			errs = append(errs, fmt.Errorf("harness: capability %q is declared, but its function is nil", f))
		}
		if !slices.Contains(features(), f) {
			errs = append(errs, fmt.Errorf("harness: capability %q is declared, but the suite knows only %q", f, features()))
		}
	}
	for name := range h.Exceptions {
		if !slices.ContainsFunc((internals{}).Cases(), func(c testCase) bool { return c.Name == name && !c.order }) {
			errs = append(errs, fmt.Errorf("harness: an exception is named for %q, but the suite has no such case, or it is about order", name))
		}
	}
	for name := range h.Faults {
		if !slices.ContainsFunc((internals{}).Cases(), func(c testCase) bool { return c.Name == name }) {
			errs = append(errs, fmt.Errorf("harness: a fault is named for %q, but the suite has no such case", name))
		}
	}
	return errors.Join(errs...)
}

func features() []Feature {
	return []Feature{Bytes, Delay, Deliveries, Leases, Crash, Restart, Outage, Settled, Limits, Lag, Beginning}
}

func (h *Harness) declares(f Feature) bool { return slices.Contains(h.Declares, f) }

// declared compares the harness's capabilities with those of the transport.
func declared(e *env) {
	caps := e.transport.Capabilities()
	limits := caps.Limits.MessageBytes > 0
	var errs []error
	wrong := func(f Feature, is bool, why string) {
		if is {
			errs = append(errs, fmt.Errorf("capability %q %s", f, why))
		}
	}
	wrong(Limits, e.declares(Limits) && !limits, "is declared, but the transport declares no limit for message bytes")
	wrong(Limits, !e.declares(Limits) && limits, "is not declared, but the transport declares a limit for message bytes")
	wrong(Settled, !e.declares(Settled) && !caps.Durable, "is not declared, though the transport is not durable")
	tells := broker.Of(e.transport).Can(broker.Lag)
	wrong(Lag, !e.declares(Lag) && tells, "is not declared, though the transport is a transport.Lagger")
	if caps.Name == "" {
		errs = append(errs, errors.New("the transport's capabilities have no name"))
	}
	e.must(errors.Join(errs...))
}

// testCase is one requirement for a transport.
type testCase struct {
	// Name describes the correct behaviour.
	Name string
	// Needs is the capability that the case requires. It is empty if every transport must pass the
	// case.
	Needs Feature

	order  bool // whether the case needs a transport that keeps the order of each key
	groups int  // number of groups that it needs on a topic
	run    func(*env)
}

// lacks returns the reason if the transport itself declares that it lacks something that the case
// needs. Otherwise the result is empty.
func (c testCase) lacks(caps transport.Capabilities) string {
	switch {
	case c.order && caps.Unordered:
		return "the transport declares that it keeps no order"
	case caps.Groups > 0 && c.groups > caps.Groups:
		return fmt.Sprintf("the transport declares that a topic has %d group at most", caps.Groups)
	default:
		return ""
	}
}

// lackError is the reason why a case was skipped.
type lackError string

func (e lackError) Error() string { return string(e) }

// Run runs every case as a subtest of t.
func Run(t *testing.T, h Harness) {
	t.Helper()
	full := h.withDefaults()
	if err := full.validate(); err != nil {
		t.Fatal(err)
	}
	for _, c := range (internals{}).Cases() {
		t.Run(c.Name, func(t *testing.T) {
			if c.Needs != "" && !full.declares(c.Needs) {
				t.Skipf("capability %q is not declared", c.Needs)
			}
			if instead := full.Exceptions[c.Name]; instead != "" {
				t.Skip("not kept: " + instead)
			}
			if fault := full.Faults[c.Name]; fault != "" {
				t.Skip("the server's fault: " + fault)
			}
			if !full.Bubble {
				if c.Needs != Restart && c.Needs != Outage { // parallel cases begin only after this one has ended
					t.Parallel()
				}
				full.report(t, c)
				return
			}
			synctest.Test(t, func(t *testing.T) { full.report(t, c) })
		})
	}
}

func (h *Harness) report(t *testing.T, c testCase) {
	t.Helper()
	err := h.check(t.Context(), c)
	if lack, ok := errors.AsType[lackError](err); ok {
		t.Skip(lack)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// check runs one case on new connections. If a call of the transport never returns, the case fails,
// and its goroutine continues.
func (h *Harness) check(ctx context.Context, c testCase) error {
	most := 5*h.Patience + 500*h.Unit
	ended := make(chan error, 2)
	guard := time.AfterFunc(most, func() {
		ended <- fmt.Errorf("the case %q did not end within %v: a call of the transport hangs", c.Name, most)
	})
	defer guard.Stop()
	go func() {
		ctx, cancel := context.WithCancel(ctx)
		e := &env{Harness: h, ctx: ctx}
		defer func() { ended <- e.err }()
		defer cancel()
		defer func() { e.err = errors.Join(e.err, e.close()) }()
		e.run(c)
	}()
	return <-ended
}

// run runs one case. If the case fails, the error names the capability that the case needs.
func (e *env) run(c testCase) {
	e.transport = e.open()
	if lack := c.lacks(e.transport.Capabilities()); lack != "" {
		e.must(lackError(lack))
	}
	var err error
	e.topic, err = e.Topic(e.ctx)
	e.must(err)
	defer func() {
		if e.err != nil && c.Needs != "" {
			e.err = fmt.Errorf("capability %q: %w", c.Needs, e.err)
		}
	}()
	c.run(e)
}

// groupName is the group of all cases.
const groupName = "conformance"

package bus

import (
	"errors"
	"reflect"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/transport"
)

// A server that is down fails every component that needs it. This file keeps one problem for such a
// cause. An error whose cause is not known stays with its component.

// finding is a problem, and the check that has found it.
type finding struct {
	Problem
	question
}

// cause is what several errors may have in common.
type cause struct {
	server  any             // see [question]; nil for a broker that only its users have found unavailable
	trouble dialect.Trouble // empty if the server cannot be reached
}

// onePerCause returns the problems without the errors that another problem explains.
func onePerCause(all []finding) (problems []Problem) {
	known := outagesIn(all)
	effects := make([][]error, len(all))
	for i := range all {
		f := &all[i]
		errs := unjoin(f.Err)
		var own []error
		for _, err := range errs {
			by := known.reporter(f, err, i)
			if by == i {
				own = append(own, err)
				continue
			}
			effects[by] = append(effects[by], err)
			all[by].Blocks = all[by].Blocks || f.Blocks
		}
		if len(own) < len(errs) {
			f.Err = errors.Join(own...)
		}
	}
	for i, f := range all {
		if effects[i] != nil {
			f.Err = &causeError{f.Err, effects[i]}
		}
		if f.Err != nil {
			problems = append(problems, f.Problem)
		}
	}
	return problems
}

// causes has the causes of one call of Health.
type causes struct {
	reporters map[cause]int // the index of the finding that reports each one
	broker    cause         // why relays and subscriptions wait for a broker
}

// outagesIn returns the servers that a check has not reached. An outbox or inbox reports its database
// rather than the transport sql does, because only its check tells a full pool from an outage.
func outagesIn(all []finding) causes {
	c := causes{reporters: make(map[cause]int)}
	for i := range all {
		f := &all[i]
		if !f.unreached() {
			continue
		}
		outage := cause{server: f.server}
		if by, known := c.reporters[outage]; !known || all[by].pingsBroker || f.Blocks && !all[by].Blocks {
			c.reporters[outage] = i
		}
		if f.pingsBroker {
			c.broker = outage
		}
	}
	return c
}

// unreached reports whether the check's own request to its server has failed.
func (f *finding) unreached() bool {
	switch {
	case f.pingsBroker:
		return lostContact(f.Err) || dialect.TroubleOf(f.Err) == dialect.Unanswered ||
			errors.Is(f.Err, transport.ErrUnavailable) || errors.Is(f.Err, transport.ErrClosed)
	case f.explain == nil, errors.Is(f.Err, stall.ErrStalled), dialect.TroubleOf(f.Err).HidesTable():
		return false
	default:
		return f.Blocks || dbpool.Overloaded(f.Err)
	}
}

// lostContact reports whether an outage or a full pool may have caused err. It is false for the timeout
// of a handler.
func lostContact(err error) bool {
	outages := []dialect.Trouble{dialect.Unreachable, dialect.NotYet, dialect.NoLogin, dialect.Crowded}
	return errors.Is(err, errNoAnswer) || errors.Is(err, dialect.ErrNoAnswer) || slices.Contains(outages, dialect.TroubleOf(err))
}

// reporter returns the index of the finding that reports err. own is the index of f.
func (c causes) reporter(f *finding, err error, own int) int {
	shared, ok := c.of(f, err)
	if !ok {
		return own
	}
	if _, known := c.reporters[shared]; !known {
		c.reporters[shared] = own
	}
	return c.reporters[shared]
}

// of returns the cause of one error of f, or false if it is not known.
func (c causes) of(f *finding, err error) (cause, bool) {
	outage, trouble := cause{server: f.server}, dialect.TroubleOf(err)
	_, down := c.reporters[outage]
	incident, _ := errors.AsType[transport.Incident](err)
	stalls := incident.Kind == transport.Stall || errors.Is(err, stall.ErrStalled)
	switch {
	case f.unreached():
		return outage, true
	case errors.As(err, new(waitError)), errors.Is(err, errAway) && !f.otherBroker:
		return c.broker, true
	case f.server == nil:
		return cause{}, false
	case stalls && refusesWrites(trouble):
		return cause{f.server, trouble}, true
	case incident.Kind == transport.Stall:
		return outage, down || errors.Is(err, transport.ErrUnavailable)
	default:
		return outage, down && (stalls || errors.Is(err, errNoAnswer)) && lostContact(err)
	}
}

var joined = reflect.TypeOf(errors.Join(errors.ErrUnsupported))

// unjoin returns the errors of which [errors.Join] has made err, or else err.
func unjoin(err error) (all []error) {
	if reflect.TypeOf(err) != joined {
		return []error{err}
	}
	for _, part := range err.(interface{ Unwrap() []error }).Unwrap() {
		all = append(all, unjoin(part)...)
	}
	return all
}

// causeError has the text of a cause. It also wraps the errors that follow from that cause, because
// callers may look for them.
type causeError struct {
	cause   error
	effects []error
}

func (e *causeError) Error() string   { return e.cause.Error() }
func (e *causeError) Unwrap() []error { return append([]error{e.cause}, e.effects...) }

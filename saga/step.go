package saga

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/topicnames"
)

// Step is a saga function together with its trigger. Create steps with [Start], [On], [AfterEnd],
// [OnDeadline] and [Ignore]. The function is called again after a rollback, so it should only
// change its instance and write through inbox.Tx.
type Step[S any] struct {
	trigger

	topic   *event.Topic
	starts  bool
	id      func(event.Event) string // nil unless the step is a Start or an On
	call    func(context.Context, *Instance[S], event.Event) error
	handler func(*runner[S]) bus.SubscribeOption
	err     error
}

// trigger identifies a step. name is the wire name of an event or the name of a deadline.
type trigger struct{ kind, topicName, name string }

// The kinds of triggers, as errors name them.
const (
	onEvent    = "Start or On"
	afterEnd   = "AfterEnd"
	onDeadline = "OnDeadline"
)

// NoInstance is returned by a step's id function for an event that belongs to no instance. The
// event counts as handled, and nothing is stored for it.
const NoInstance = "\x00no instance"

var errNilFunc = errors.New("a function is nil")

// Start is like [On], but the event also starts the instance if it has not started yet. In that
// case, fn receives the zero state. If the instance is already open, fn receives the existing
// state.
//
// A saga may have several Start steps. Whichever of their events arrives first starts the instance.
func Start[S any, E event.Event](topic *event.Topic, id func(E) string, fn func(context.Context, *Instance[S], E) error) Step[S] {
	s := On(topic, id, fn)
	s.starts = true
	return s
}

// On calls fn for each event of type E whose instance is open, which means started and not
// finished. id must return the instance's ID, as 1 to 255 bytes of printable text, or [NoInstance].
// Any other value dead-letters the event.
//
// If the event arrives before its instance has started, the saga stores the event and calls fn
// after the Start step. See "Early events" in docs/reference/handling.md for errors and limits. If
// the event arrives after its instance has finished, see [AfterEnd].
func On[S any, E event.Event](topic *event.Topic, id func(E) string, fn func(context.Context, *Instance[S], E) error) Step[S] {
	s := eventStep(onEvent, topic, fn)
	if id == nil {
		s.err = errors.Join(s.err, errors.New("the function for the id is nil"))
	}
	s.id = func(e event.Event) string { return id(e.(E)) }
	s.handler = func(r *runner[S]) bus.SubscribeOption {
		return bus.On(func(ctx context.Context, e E) error { return r.handleEvent(ctx, s.trigger, id(e), e) })
	}
	return s
}

// Ignore acknowledges events of type E without calling a function. Every event type of a topic
// needs a step, so use Ignore for the types that the saga does not need:
//
//	saga.Ignore[Order, Shipped](Orders)
func Ignore[S any, E event.Event](topic *event.Topic) Step[S] {
	s := eventStep(onEvent, topic, func(context.Context, *Instance[S], E) error { return nil })
	s.handler = func(*runner[S]) bus.SubscribeOption { return bus.Ignore[E]() }
	return s
}

// AfterEnd calls fn for an event of type E that arrives after its instance has finished, for
// example to refund a late payment. fn may record events and change the state, but the instance
// stays finished. E must also have a [Start] or [On] step, which provides the instance's ID.
//
// Without an AfterEnd step, the instance only stores the type and ID of the late event. An
// instance stores at most 100 such entries, and up to 10 of them may be about moved or canceled
// deadlines instead. Once it has 100 entries, further late events become dead letters.
func AfterEnd[S any, E event.Event](topic *event.Topic, fn func(context.Context, *Instance[S], E) error) Step[S] {
	return eventStep(afterEnd, topic, fn)
}

func eventStep[S any, E event.Event](kind string, topic *event.Topic, fn func(context.Context, *Instance[S], E) error) Step[S] {
	if topic == nil {
		return Step[S]{err: errors.New("topic is nil")}
	}
	wire, listed := topic.TypeName(reflect.TypeFor[E]())
	s := Step[S]{trigger: trigger{kind, topic.Name(), wire}, topic: topic}
	if !listed {
		s.err = consume.UnknownType(topic, reflect.TypeFor[E]())
	}
	if fn == nil {
		s.err = errors.Join(s.err, errNilFunc)
	}
	s.call = func(ctx context.Context, in *Instance[S], e event.Event) error { return fn(ctx, in, e.(E)) }
	return s
}

// OnDeadline calls fn when the deadline of this name has passed; see [Instance.SetDeadline]. The
// name must match [a-z0-9][a-z0-9-]{0,29}.
//
// An event that was recorded after the deadline's time may arrive before the deadline has run. The
// saga then calls fn first, in that event's transaction, so an error from fn also fails that event.
func OnDeadline[S any](name string, fn func(context.Context, *Instance[S]) error) Step[S] {
	s := Step[S]{trigger: trigger{kind: onDeadline, name: name}, err: topicnames.Check("deadline", name)}
	if fn == nil {
		s.err = errors.Join(s.err, errNilFunc)
	}
	s.call = func(ctx context.Context, in *Instance[S], _ event.Event) error { return fn(ctx, in) }
	return s
}

// addSteps fills r.steps, and returns the problems of all steps.
func (r *runner[S]) addSteps() error {
	var errs []error
	starts := false
	for i, s := range r.Steps {
		switch _, twice := r.steps[s.trigger]; {
		case s.err != nil:
			errs = append(errs, fmt.Errorf("step %d: %w", i+1, s.err))
		case s.call == nil:
			errs = append(errs, fmt.Errorf("step %d is empty: create it with Start, On, AfterEnd or OnDeadline", i+1))
		case twice:
			errs = append(errs, fmt.Errorf("step %d is the second %s for %q: remove one", i+1, s.kind, s.name))
		}
		r.steps[s.trigger], starts = s, starts || s.starts
	}
	for i, s := range r.Steps {
		if s.kind == afterEnd && s.err == nil && r.steps[trigger{onEvent, s.topicName, s.name}].id == nil {
			errs = append(errs, fmt.Errorf("step %d: %q has only an AfterEnd: add an On, which finds the id", i+1, s.name))
		}
	}
	if !starts {
		errs = append(errs, errors.New("no step starts an instance: add a saga.Start"))
	}
	return errors.Join(errs...)
}

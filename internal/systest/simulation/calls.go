package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

// With the feature calls, some handlers have two steps. The first one calls the system of outages.go, and
// the second one writes the effect. An event's failures happen in either step. With broken-connections, the
// database also fails once for some events, before or after their second step.
//
// To add a kind of such handlers, add its style to twoSteps and to [handler], and build it from
// [process.firstStep] and [process.secondStep].

const calling style = "Call"

var twoSteps = []style{calling}

// drawCalls draws after the other features, so that it does not change what they draw.
func drawCalls(d dice, offer func(name string, percent int)) {
	p := d.plan
	if offer("calls", 35); !p.has("calls") {
		return
	}
	offer("broken-connections", 60)
	convert := func(s *service) {
		for i := range s.Handlers {
			if d.chance(70) {
				s.Handlers[i] = oneOf(d, twoSteps...)
			}
		}
	}
	for i := range p.services {
		convert(&p.services[i])
	}
	convert(&p.newcomer)
	for range 2 {
		if d.with("crashes", 70) {
			p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(kill{d.below(60), crash.Called}))
		}
	}
}

// drainTimeout is what first steps get when their partition moves. It is longer than their timeout. A regular
// stop has its own deadline, and a crashed process needs no time.
func (w *world) drainTimeout() time.Duration {
	if w.plan.has("calls") {
		return time.Second
	}
	return 0
}

// receipt is the result of a first step: the time at which it began, which no other step has.
type receipt struct{ Of model.Time }

func callHandler[E scripted](p *process) bus.SubscribeOption {
	return bus.Call(
		func(ctx context.Context, e E) (receipt, error) { return p.firstStep(ctx, e.content(), calling) },
		func(ctx context.Context, e E, r receipt) error { return p.secondStep(ctx, e.content(), calling, r) },
	)
}

// attempt collects the steps of one attempt. [process.noteTries] puts it into the context.
type attempt struct {
	ctx    context.Context
	of     [3]string   // topic, id and generation
	breaks atomic.Bool // the next statement loses its connection

	mu    sync.Mutex
	steps []model.Step
	open  *model.Call // of a first step that has succeeded; the second step continues it
}

type attemptKey struct{}

// attemptIn returns nil outside an attempt.
func attemptIn(ctx context.Context) *attempt {
	a, _ := ctx.Value(attemptKey{}).(*attempt)
	return a
}

func (p *process) firstStep(ctx context.Context, b body, s style) (r receipt, err error) {
	w, a := p.world, attemptIn(ctx)
	call := p.beginCall(ctx, b, s)
	w.firstSteps.Add(1)
	defer func() {
		a.note(ctx, model.Step{Begin: call.Begin, End: w.now(), Result: call.Result}, err)
		if call.Result != model.Fine {
			p.endCall(ctx, &call, err)
			return
		}
		call.End = w.now()
		a.swapOpen(&call)
		p.breakConnection(a, b, 0)
	}()
	w.awaitRound(ctx)
	await.Work(2 * b.Script.Work)
	failsHere := b.Script.FailsInCall || (p.choose(b, 2)+w.failed(call.Group, b.ID)/2)%2 == 0
	if failsHere {
		err = p.fail(ctx, b, &call)
	} else if err = w.callSystem(); err != nil {
		call.Result, call.Outage = resultOf(err), true
	}
	return receipt{call.Begin}, err
}

func (p *process) secondStep(ctx context.Context, b body, s style, r receipt) (err error) {
	w, a := p.world, attemptIn(ctx)
	call := p.beginCall(ctx, b, s)
	began := call.Begin
	if first := a.swapOpen(nil); first != nil {
		call.Begin = first.Begin
	}
	defer func() {
		a.note(ctx, model.Step{Begin: began, End: w.now(), Input: cmp.Or(r.Of, model.NoInput), Result: call.Result}, err)
		if call.Result == model.Fine {
			p.breakConnection(a, b, 1)
		}
		p.endCall(ctx, &call, err)
	}()
	return p.work(ctx, b, s, &call)
}

// choose returns a number below n that is fixed for an event and group.
func (p *process) choose(b body, n int) int {
	return int(crc32.ChecksumIEEE(fmt.Append(nil, p.world.plan.pauses, p.service.Name, b.ID, n))>>8) % n
}

func (a *attempt) note(ctx context.Context, s model.Step, err error) {
	s.IdempotencyKey = bus.IdempotencyKey(ctx)
	s.TimedOut = errors.Is(err, context.DeadlineExceeded)
	s.Revoked = errors.Is(context.Cause(ctx), transport.ErrLeaseLost) || errors.Is(context.Cause(ctx), transport.ErrShutdown)
	a.add(s)
}

func (a *attempt) add(s model.Step) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.steps = append(a.steps, s)
}

func (a *attempt) swapOpen(call *model.Call) (old *model.Call) {
	a.mu.Lock()
	defer a.mu.Unlock()
	old, a.open = a.open, call
	return old
}

// end returns the steps. It notes the call of a first step that no second step has followed.
func (a *attempt) end(ctx context.Context, w *world) []model.Step {
	a.breaks.Store(false)
	if call := a.swapOpen(nil); call != nil {
		if ctx.Err() != nil {
			call.Result = model.Interrupted
		}
		w.note(func(h *model.History) { h.Calls = append(h.Calls, *call) })
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.steps
}

var errBroken = fmt.Errorf("the connection broke: %w", io.ErrUnexpectedEOF)

// breakConnection lets the statement fail that follows step 0 or 1. It does so once for some events of a group.
func (p *process) breakConnection(a *attempt, b body, step int) {
	w := p.world
	chosen := w.plan.has("broken-connections") && !w.calm.Load() && p.choose(b, 8) == step
	if !chosen && !b.Script.LosesConnection {
		return
	}
	if _, again := w.broken.LoadOrStore([2]string{p.service.Name, b.ID}, nil); !again {
		a.breaks.Store(true)
	}
}

// breaks reports whether the connection of u breaks now.
func (u *user) breaks() bool {
	if u.attempt == nil || !u.attempt.breaks.Swap(false) {
		return false
	}
	u.failed("a connection", errBroken)
	return true
}

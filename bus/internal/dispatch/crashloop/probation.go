package crashloop

import (
	"context"
	"sync"
	"time"
)

const (
	// headStart is how much earlier a suspect may begin than one with another crash. The oldest event
	// arrives first in every process, and would otherwise be blamed for every crash.
	headStart = time.Second
	// holdFor is how long suspects may occupy all workers before they are postponed. Each postponement
	// lengthens the next redelivery delay, so a crash loop should not cause any.
	holdFor = 5 * time.Second
)

// probation runs the suspects of one subscription one at a time, until one of them survives. A crash
// loop with another cause therefore implicates only one event per crash.
type probation struct {
	turn     turn
	began    func() time.Time // when the first suspect arrived
	survived chan struct{}
	end      func() // closes survived
}

func newProbation() *probation {
	p := &probation{turn: newTurn(), began: sync.OnceValue(time.Now), survived: make(chan struct{})}
	p.end = sync.OnceFunc(func() { close(p.survived) })
	return p
}

func (p *probation) isOver() bool {
	select {
	case <-p.survived:
		return true
	default:
		return false
	}
}

// await waits for the turn of a suspect. It returns a nil function if the probation ends first.
func (p *probation) await(ctx context.Context, q queue, crashes int, ttl time.Duration) (endTurn func(), err error) {
	if p.isOver() {
		return nil, nil
	}
	if left := time.Until(p.began().Add(time.Duration(crashes-1) * headStart)); left > 0 {
		select {
		case <-time.After(left):
		case <-p.survived:
			return nil, nil
		case <-ctx.Done():
		}
	}
	held, cancel := context.WithDeadline(ctx, p.began().Add(holdFor))
	defer cancel()
	if endTurn, err = p.turn.take(held, nil, ttl, p.survived); err == nil {
		return endTurn, nil
	}
	return p.turn.take(ctx, q, ttl, p.survived)
}

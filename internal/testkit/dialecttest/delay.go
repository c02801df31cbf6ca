package dialecttest

import (
	"bytes"
	"io"
	"math/rand/v2"
	"time"
)

// Delay makes each round trip through the proxy take a random time between shortest and longest.
// The bytes of a connection keep their order, and the bandwidth is not limited. Default: no delay.
func (p *Proxy) Delay(shortest, longest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.roundTrip = roundTrip{shortest, longest}
}

type roundTrip struct{ shortest, longest time.Duration }

func (r roundTrip) oneWay() time.Duration { return (r.shortest + rand.N(r.longest-r.shortest+1)) / 2 }

// packetsUnderWay is the capacity of a delay line. A full line slows the sender, as TCP's window does.
const packetsUnderWay = 256

// delayLine writes packets in their order, each when its delay has passed.
type delayLine struct {
	packets chan packet
	done    chan struct{}
}

type packet struct {
	due  <-chan time.Time
	data []byte
}

// newDelayLine returns a line to the receiver. It closes the sender if a write fails.
func newDelayLine(receiver io.Writer, sender io.Closer) *delayLine {
	l := &delayLine{packets: make(chan packet, packetsUnderWay), done: make(chan struct{})}
	go func() {
		defer close(l.done)
		for p := range l.packets {
			<-p.due
			if _, err := receiver.Write(p.data); err != nil {
				_ = sender.Close()
			}
		}
	}()
	return l
}

func (l *delayLine) send(data []byte, delay time.Duration) {
	l.packets <- packet{time.After(delay), bytes.Clone(data)}
}

// close returns when the packets under way have arrived.
func (l *delayLine) close() {
	close(l.packets)
	<-l.done
}

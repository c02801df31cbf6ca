package transporttest

import (
	"fmt"
	"strings"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/scripttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// script plays the failure script with the middleware of a bus. Dead letters go to a topic of the
// transport.
func script(e *env) {
	player := scripttest.NewPlayer(e.Unit)
	deadTopic, err := e.Topic(e.ctx)
	e.must(err)
	chain := scriptChain(player, deadTopic, e)
	m, dead := e.join(8), e.subscribe(e.ctx, e.transport, deadTopic, groupName, 8)
	var running sync.WaitGroup
	stop := make(chan struct{})
	stopHandlers := sync.OnceFunc(func() {
		close(stop)
		running.Wait()
	})
	defer stopHandlers()
	running.Go(func() { consume(m.messages, stop, chain) })
	running.Go(func() {
		consume(dead.messages, stop, func(msg *message.Message) ([]*message.Message, error) {
			md := msg.Metadata
			player.Letter(md[event.MetaID], transport.Key(msg), md[header.DeadClass], md[header.DeadAttempts])
			return nil, nil
		})
	})
	var msgs []*message.Message
	for _, s := range scripttest.Steps() {
		msgs = append(msgs, newMessage(s.Key, s.Event))
	}
	e.publish(msgs...)
	select {
	case <-player.Finished():
	case <-e.giveUp():
		e.failf("the failure script did not end within %v; so far:\n%s", e.Patience, player.Trace())
	}
	e.pause() // a message that arrives now is one too many
	e.must(sameTrace(player.Trace(), scripttest.Trace()))
	stopHandlers()
	e.must(dead.Close()) // otherwise a broker may balance the two members by giving each one topic
	e.publish(ids("z1")...)
	m.holdKey(m.next("z1"))
}

// scriptChain returns the handler with the middleware of a bus: dead letter, retry, attempts,
// recover.
func scriptChain(player *scripttest.Player, deadTopic string, e *env) message.HandlerFunc {
	retry, err := middleware.Retry(scripttest.Retry(e.Unit))
	e.must(err)
	h := middleware.Recover()(func(msg *message.Message) ([]*message.Message, error) {
		return nil, player.Handle(msg.Context(), msg.UUID)
	})
	h = retry(middleware.Attempts(middleware.NewMemoryAttempts())(h))
	return middleware.DeadLetter(middleware.PublishDeadLetters(e.transport.Publisher(), deadTopic))(h)
}

// consume calls h for each message on a new goroutine, as Watermill's router does.
func consume(messages <-chan *message.Message, stop <-chan struct{}, h message.HandlerFunc) {
	var handlers sync.WaitGroup
	defer handlers.Wait()
	for {
		select {
		case msg, open := <-messages:
			if !open {
				return
			}
			handlers.Go(func() {
				if _, err := h(msg); err != nil {
					msg.Nack()
					return
				}
				msg.Ack()
			})
		case <-stop:
			return
		}
	}
}

// sameTrace returns an error that names the first different line.
func sameTrace(got, want string) error {
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range max(len(g), len(w)) {
		line := func(lines []string) string {
			if i < len(lines) {
				return strings.TrimSpace(lines[i])
			}
			return "the end"
		}
		if line(g) != line(w) {
			return fmt.Errorf("the failure script's trace has %q in line %d, want %q; all of it:\n%s", line(g), i+1, line(w), got)
		}
	}
	return nil
}

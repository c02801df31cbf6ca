// Command members runs members of one group on NATS. A test builds it with the source of a release,
// and with this version.
//
// `members SERVER TOPIC JOURNAL COUNT` prints "ready", and stops when its standard input is closed. A
// handler appends "0 ID MEMBER" to the journal when it begins, and "1 ID MEMBER" when it ends.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/nats"
)

func main() {
	ctx := context.Background()
	journal, err := os.OpenFile(os.Args[3], os.O_APPEND|os.O_WRONLY, 0)
	check(err)
	count, err := strconv.Atoi(os.Args[4])
	check(err)
	settings := nats.Defaults(os.Args[1])
	settings.Lease = time.Minute // a busy machine must not end it
	broker, err := settings.Open(ctx, transport.Needs{})
	check(err)
	members := make([]transport.Subscriber, count)
	var all sync.WaitGroup
	for i := range members {
		all.Go(func() {
			member, err := broker.Subscriber(transport.SubscriberConfig{Group: "billing"})
			check(err)
			members[i] = member
			messages, err := member.Subscribe(ctx, os.Args[2])
			check(err)
			name := fmt.Sprint(os.Getpid(), "/", i)
			go func() {
				for msg := range messages {
					fmt.Fprintln(journal, 0, msg.UUID, name)
					time.Sleep(5 * time.Millisecond)
					fmt.Fprintln(journal, 1, msg.UUID, name)
					msg.Ack()
				}
			}()
		})
	}
	all.Wait()
	fmt.Println("ready")
	_, _ = io.Copy(io.Discard, os.Stdin)
	for _, member := range members {
		all.Go(func() { check(member.Drain(ctx)) })
	}
	all.Wait()
	check(broker.Close())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

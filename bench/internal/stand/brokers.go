package stand

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	natsVariable     = "SEAMBUS_NATS_SERVERS"
	rabbitMQVariable = "SEAMBUS_TEST_RABBITMQ_URL"
)

// Environment returns the variables that a configuration file may use.
func Environment() []string { return []string{rabbitMQVariable + "=" + os.Getenv(rabbitMQVariable)} }

func newPrefix() string { return fmt.Sprintf("bench_%x_%d_", time.Now().UnixMilli(), serial.Add(1)) }

// NATS is a prefix of names on the NATS server, and a client.
type NATS struct {
	jetstream.JetStream

	Prefix string
}

// NewNATS connects to the server.
func NewNATS() (*NATS, error) {
	conn, err := natsgo.Connect(os.Getenv(natsVariable))
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	return &NATS{JetStream: js, Prefix: newPrefix()}, err
}

// Transport returns the value of the key transport.
func (n *NATS) Transport() string {
	return fmt.Sprintf("{nats: {servers: [%q], prefix: %s, create: {replicas: 1}}}", os.Getenv(natsVariable), n.Prefix)
}

// Close deletes the streams of the prefix.
func (n *NATS) Close() {
	ctx, cancel := context.WithTimeout(background, 30*time.Second)
	defer cancel()
	for name := range n.StreamNames(ctx).Name() {
		if strings.Contains(name, n.Prefix) {
			_ = n.DeleteStream(ctx, name)
		}
	}
	n.Conn().Close()
}

// RabbitMQ is a prefix of names on the RabbitMQ server.
type RabbitMQ struct {
	Prefix string
	conns  []*amqp.Connection
}

// NewRabbitMQ returns a new prefix.
func NewRabbitMQ() *RabbitMQ { return &RabbitMQ{Prefix: newPrefix()} }

// Transport returns the value of the key transport.
func (r *RabbitMQ) Transport() string {
	return fmt.Sprintf(`"${env:%s}?create=true&prefix=%s"`, rabbitMQVariable, r.Prefix)
}

// Channel returns a channel on a new connection.
func (r *RabbitMQ) Channel() (*amqp.Channel, error) {
	conn, err := amqp.Dial(os.Getenv(rabbitMQVariable))
	if err != nil {
		return nil, err
	}
	r.conns = append(r.conns, conn)
	return conn.Channel()
}

// Close deletes the exchanges of the topics, and their queues of the group.
func (r *RabbitMQ) Close(group string, topics ...string) error {
	ch, err := r.Channel()
	for i := 0; err == nil && i < len(topics); i++ {
		_, err = ch.QueueDelete(r.Prefix+topics[i]+"_"+group, false, false, false)
		err = errors.Join(err, ch.ExchangeDelete(r.Prefix+topics[i], false, false))
	}
	for _, conn := range r.conns {
		err = errors.Join(err, conn.Close())
	}
	return err
}

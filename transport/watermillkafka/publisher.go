package watermillkafka

import (
	"errors"
	"fmt"
	"sync"

	"github.com/IBM/sarama"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// publisher gets one message in each call. sarama puts the messages of concurrent calls into one
// batch, and a broker refuses a batch as a whole. So only the answer for a single message is final.
type publisher struct {
	cluster *cluster
	batched *wmkafka.Publisher

	mu     sync.Mutex
	single *wmkafka.Publisher // nil until a batch was refused
}

func (c *cluster) newPublisher(config *sarama.Config) (*wmkafka.Publisher, error) {
	return wmkafka.NewPublisher(wmkafka.PublisherConfig{
		Brokers: c.settings.Brokers, Marshaler: marshaler{c.settings.Marshaler}, OverwriteSaramaConfig: config,
	}, nil)
}

func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	if err := p.cluster.prepare(topic); err != nil {
		return classified(err)
	}
	if err := p.batched.Publish(topic, msgs...); !tooLarge(err) {
		return classified(err)
	}
	single, err := p.singlePublisher()
	if err != nil {
		return classified(err)
	}
	if err = single.Publish(topic, msgs...); tooLarge(err) {
		return fmt.Errorf("%w: %w", transport.ErrTooLarge, err)
	}
	return classified(err)
}

// singlePublisher returns a publisher that sends each message in a request of its own.
func (p *publisher) singlePublisher() (_ *wmkafka.Publisher, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.single == nil {
		config := *p.cluster.config
		flush := &config.Producer.Flush
		flush.MaxMessages, flush.Messages, flush.Bytes, flush.Frequency = 1, 0, 0, 0
		p.single, err = p.cluster.newPublisher(&config)
	}
	return p.single, err
}

// Close is called after the last Publish has returned.
func (p *publisher) Close() error {
	err := p.batched.Close()
	if p.single != nil {
		err = errors.Join(err, p.single.Close())
	}
	return errors.Join(err, p.cluster.client.Close())
}

func tooLarge(err error) bool { return errors.Is(err, sarama.ErrMessageSizeTooLarge) }

// classified tells an outbox what an error means. It tries others again, without stopping other keys.
func classified(err error) error {
	if errors.Is(err, sarama.ErrOutOfBrokers) {
		return fmt.Errorf("%w: %w", transport.ErrUnavailable, err)
	}
	return err
}

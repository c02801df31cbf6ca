package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/verify"
)

// loadCompared reads the files. It does not connect, because what cannot be reached belongs in the report.
func loadCompared(c *cobra.Command, files []string, own ownDrivers) (*services, error) {
	all := &services{own: own}
	var errs []error
	for _, file := range files {
		s, err := all.load(c, file)
		if err == nil {
			err = all.add(s, s.name, s.outboxesAndInbox())
		}
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, errors.Join(err, all.close())
	}
	return all, nil
}

// brokerName returns the kind of a file's broker with its prefix, or nothing if the settings cannot be read.
// It leaves out addresses, because services may reach one broker by different ones. On SQS, queues with
// different prefixes may subscribe to one topic.
func brokerName(file string, own ownDrivers) string {
	cfg, err := (&configFlags{file: file, own: own}).load()
	if err != nil || len(cfg.Topics) > 0 { // with topics there is not one broker
		return ""
	}
	if strings.HasPrefix(cfg.Transport.Name, "watermill-") || lacksDriver(cfg.Transport) { // its topics may be those of another kind of transport
		return ""
	}
	if prefix := prefixOf(cfg); prefix != "" {
		return fmt.Sprintf("%s with prefix %q", cfg.Transport.Name, prefix)
	}
	return cfg.Transport.Name
}

func prefixOf(cfg *config.Config) string {
	switch s := cfg.Transport.Settings.(type) {
	case *kafka.Settings:
		return s.Prefix
	case *nats.Settings:
		return s.Prefix
	case *sqs.Settings: // see brokerName
	default:
		topics, _ := broker.SettingsOf(s).Names()
		if prefix, ok := strings.CutSuffix(topics["*"], "*"); ok {
			return prefix
		}
	}
	if cfg.Transport.Name != logTransport {
		return ""
	}
	_, prefix, _ := cfg.TransportTables()
	return prefix
}

// with connects to the consumers' brokers, and calls fn. A repeated comparison connects again each time.
func (all *services) with(ctx context.Context, fn func([]verify.Service) (*verify.Report, error)) (*verify.Report, error) {
	if err := all.filesExist(); err != nil {
		return nil, err
	}
	var compared []verify.Service
	for _, s := range all.fleet {
		to := s.ForVerify()
		to.Broker = s.Broker.Name
		if s.Inbox != nil {
			to.Transport = connectBroker(ctx, s.Broker)
		}
		compared = append(compared, to)
	}
	r, err := fn(compared)
	for _, s := range all.fleet {
		err = errors.Join(err, s.Broker.Close())
	}
	return r, err
}

// filesExist returns an error if the SQLite file of an outbox or inbox is missing.
func (all *services) filesExist() (err error) {
	for _, s := range all.loaded {
		err = cmp.Or(err, filesExist(s.outboxesAndInbox()))
	}
	return err
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/sqs"
	"github.com/seambus/seambus/verify"
)

// compared are the services of a comparison.
type compared struct {
	services
	all []verify.Service // one for each loaded service, without transports
}

// loadCompared reads the files. It does not connect, because what cannot be reached belongs in the report.
func loadCompared(c *cobra.Command, files []string, own ownDrivers) (*compared, error) {
	set := &compared{services: services{own: own}}
	var err error
	for _, file := range files {
		err = errors.Join(err, set.add(c, file))
	}
	if err != nil {
		return nil, errors.Join(err, set.close())
	}
	return set, nil
}

func (set *compared) add(c *cobra.Command, file string) error {
	s, err := set.load(c, file)
	if err != nil {
		return err
	}
	to := verify.Service{Name: s.name, Broker: brokerName(file, set.own), Subscriptions: subscriptionsIn(s.config), Retired: s.retired()}
	stores := s.outboxesAndInbox()
	for i := range stores {
		at := &stores[i]
		db, err := set.pool(at.place)
		switch {
		case err != nil:
			return err
		case at.set == dialect.SetInbox:
			to.Inbox = db
		default:
			to.Outboxes = append(to.Outboxes, verify.Outbox{DB: db, Prefix: at.prefix, Name: at.name})
		}
	}
	set.all = append(set.all, to)
	return nil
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

// with connects to the consumers' brokers, and calls fn.
func (set *compared) with(ctx context.Context, fn func([]verify.Service) (*verify.Report, error)) (*verify.Report, error) {
	if err := set.filesExist(); err != nil {
		return nil, err
	}
	all := slices.Clone(set.all)
	var closers []func() error
	for i, s := range set.loaded {
		if all[i].Inbox != nil {
			t, closeIt := set.connectBroker(ctx, s)
			all[i].Transport = t
			closers = append(closers, closeIt)
		}
	}
	r, err := fn(all)
	for _, closeIt := range closers {
		err = errors.Join(err, closeIt())
	}
	return r, err
}

// filesExist returns an error if the SQLite file of an outbox or inbox is missing.
func (set *compared) filesExist() error {
	for _, s := range set.loaded {
		stores := s.outboxesAndInbox()
		for i := range stores {
			if err := stores[i].exists(); err != nil {
				return err
			}
		}
	}
	return nil
}

package cli

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/spf13/cobra"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/verify"
)

// compared are the services of a comparison.
type compared struct {
	own      ownDrivers
	files    []string
	services []verify.Service   // one for each file, without transports
	dbs      map[string]*sql.DB // by data source name
	places   []place
}

// loadCompared reads the files. It does not connect, because what cannot be reached belongs in the report.
func loadCompared(c *cobra.Command, files []string, own ownDrivers) (*compared, error) {
	all := &compared{own: own, files: files, dbs: make(map[string]*sql.DB)}
	var err error
	for _, file := range files {
		err = errors.Join(err, all.add(c, file))
	}
	if err != nil {
		return nil, errors.Join(err, all.close())
	}
	return all, nil
}

func (all *compared) add(c *cobra.Command, file string) error {
	from := connection{config: file}
	cfg, err := from.load(c)
	if err != nil {
		return err
	}
	stores, err := from.stores(cfg)
	if err != nil {
		return err
	}
	s := verify.Service{Name: cmp.Or(cfg.Service, file), Broker: brokerName(file, all.own), Subscriptions: subscriptionsIn(cfg)}
	for i := range stores {
		at := &stores[i]
		if at.set == dialect.SetLog {
			continue
		}
		db := all.dbs[at.source]
		if db == nil {
			if db, err = at.connect(); err != nil {
				return err
			}
			all.dbs[at.source], all.places = db, append(all.places, at.place)
		}
		if at.set == dialect.SetInbox {
			s.Inbox = db
		} else {
			s.Outboxes = append(s.Outboxes, verify.Outbox{DB: db, Prefix: at.prefix})
		}
	}
	all.services = append(all.services, s)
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
	if strings.HasPrefix(cfg.Transport.Name, "watermill-") { // its topics may be those of another kind of transport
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
	}
	if cfg.Transport.Name != logTransport {
		return ""
	}
	_, prefix, _ := cfg.TransportTables()
	return prefix
}

// with connects to the consumers' brokers, and calls fn.
func (all *compared) with(ctx context.Context, fn func([]verify.Service) (*verify.Report, error)) (_ *verify.Report, err error) {
	for _, p := range all.places {
		if err := p.exists(); err != nil {
			return nil, err
		}
	}
	services := slices.Clone(all.services)
	var closers []func() error
	for i := range services {
		if services[i].Inbox == nil {
			continue
		}
		switch t, closeIt, err := openToRead(ctx, all.files[i], all.own); {
		case errors.Is(err, errInProcess): // verify needs only its capabilities
			services[i].Transport = memory.New()
			closers = append(closers, services[i].Transport.Close)
		case err != nil:
			services[i].Transport = unreachable{err: err}
		default:
			services[i].Transport, closers = t, append(closers, closeIt)
		}
	}
	r, err := fn(services)
	for _, closeIt := range closers {
		err = errors.Join(err, closeIt())
	}
	return r, err
}

// unreachable brings the reason why a broker could not be opened into the report.
type unreachable struct {
	transport.Transport
	err error
}

func (u unreachable) Peek(context.Context, string, string, func(*message.Message)) error {
	return u.err
}

// Capabilities promises no order, because the broker may have none.
func (unreachable) Capabilities() transport.Capabilities {
	return transport.Capabilities{Durable: true, Unordered: true}
}

func (all *compared) close() (err error) {
	for _, db := range all.dbs {
		err = errors.Join(err, db.Close())
	}
	return err
}

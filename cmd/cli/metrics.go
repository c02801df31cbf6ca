package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
	"github.com/spf13/cobra"
	otelprom "go.opentelemetry.io/otel/exporters/prometheus"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

type metricsFlags struct {
	watchFlags
	verify   verifyWatch
	prefixes []string
	listen   string
	every    time.Duration
	texts    bool
}

func metricsCommand(own ownDrivers) *cobra.Command {
	f := new(metricsFlags)
	f.own, f.verify.own = own, own
	c := &cobra.Command{
		Use: "metrics", Short: "Export outbox and inbox metrics for Prometheus", Args: usage(cobra.NoArgs),
		Long: `Reads the database and prints gauges in the Prometheus text format, for node_exporter's textfile collector. No relay needs to be running.
With --config, it also queries the broker and exports the result of seambus status. Each metric is described in its HELP line.

With --listen, it serves the metrics on /metrics instead. /healthz succeeds while the process runs, and /readyz returns 503 while the
database cannot be read; the log contains the cause. During a database outage, seambus_outbox_reader_up and seambus_inbox_reader_up are 0
and that database's other metrics are absent. With several config files, the command fails and /readyz returns 503 only if none of the
services can be read.`,
		Example: `  seambus metrics --config seambus.yaml --listen 127.0.0.1:9464
  SEAMBUS_DSN=postgres://shop@db/shop seambus metrics --prefix seambus_,mail_`,
		RunE: f.run,
	}
	c.Flags().Var((*fileList)(&f.files), "config", "the config `FILE` of a service; may be repeated"+envHelp)
	f.bindSource(c.Flags())
	f.retired.bind(c.Flags())
	f.verify.bind(c.Flags())
	c.Flags().StringSliceVar(&f.prefixes, "prefix", []string{dialect.DefaultPrefix},
		"without --config: table name prefixes of the outboxes; use prefix=name for a named outbox (outbox.WithName)")
	c.Flags().StringVar(&f.listen, "listen", "", "serve on this address instead of printing once, for example 127.0.0.1:9464; the host defaults to loopback")
	c.Flags().DurationVar(&f.every, "every", 5*time.Second, "minimum interval between database reads, regardless of the scrape interval")
	c.Flags().BoolVar(&f.texts, "show-errors", false, "export each group's most frequent error message in the error label; it may contain personal data")
	return c
}

// fileList is a flag that was released for one file, and may now be repeated.
type fileList []string

func (*fileList) Type() string     { return "string" }
func (l *fileList) String() string { return strings.Join(*l, ",") }

func (l *fileList) Set(file string) error {
	if file != "" {
		*l = append(*l, file)
	}
	return nil
}

func (f *metricsFlags) run(c *cobra.Command, _ []string) (err error) {
	if f.every < time.Second {
		return fmt.Errorf("%w: --every is %v, want 1s or more", errUsage, f.every)
	}
	w, err := f.watch(c)
	if err != nil {
		return err
	}
	e := &exposition{pool: w.pool, registry: prometheus.NewRegistry(), errOut: c.ErrOrStderr(), showsErrors: f.texts}
	defer func() { err = errors.Join(err, e.close(), w.close()) }()
	if err := f.addTables(c, e, w); err != nil {
		return err
	}
	stop, err := e.addStatus(c.Context(), w, &f.verify, f.every, f.listen == "")
	defer stop()
	if err != nil {
		return err
	}
	stopVerify, err := f.verify.start(c, f.files, w.retired, e.provider)
	if err != nil {
		return err
	}
	defer stopVerify()
	if f.listen == "" {
		f.verify.first.Wait()
		return e.print(c.Context(), c.OutOrStdout())
	}
	return e.serve(c.Context(), f.listen)
}

// addTables adds the metrics of all tables. With several services they get the service's name as a label.
func (f *metricsFlags) addTables(c *cobra.Command, e *exposition, w *watched) (err error) {
	if e.provider, err = e.newProvider(nil); err != nil {
		return err
	}
	switch len(w.loaded) {
	case 0:
		all, err := f.tables(c)
		return errors.Join(err, e.add(e.provider, "", all, f.every))
	case 1:
		return e.add(e.provider, "", w.loaded[0].stores, f.every)
	}
	for _, s := range w.loaded {
		p, err := e.newProvider(prometheus.Labels{metrics.LabelService: s.uniqueName})
		if err == nil {
			err = e.add(p, s.uniqueName, s.stores, f.every)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// tables returns the outboxes and the inbox to report without a configuration. Those that the flags do
// not name need not exist.
func (f *metricsFlags) tables(c *cobra.Command) ([]store, error) {
	if len(f.prefixes) == 0 {
		return nil, fmt.Errorf("%w: %w", errUsage, errNoPrefix)
	}
	p, err := f.given()
	if err != nil {
		return nil, err
	}
	all := make([]store, 0, len(f.prefixes)+1)
	for _, text := range f.prefixes {
		prefix, name, named := strings.Cut(text, "=")
		if !named {
			name = strings.TrimSuffix(prefix, "_")
		}
		if err := dialect.CheckPrefix(prefix); err != nil {
			return nil, fmt.Errorf("%w: --prefix: %w", errUsage, err)
		}
		all = append(all, store{place: p, set: dialect.SetOutbox, prefix: prefix, name: name, optional: !c.Flags().Changed("prefix")})
	}
	return append(all, store{place: p, set: dialect.SetInbox, prefix: dialect.DefaultPrefix}), nil
}

// exposition contains the metrics and reads them.
type exposition struct {
	pool      func(place) (*sql.DB, error)
	registry  *prometheus.Registry
	provider  *sdkmetric.MeterProvider
	providers []*sdkmetric.MeterProvider // provider, and those that add the name of a service
	stores    []store
	sources   []*source
	errOut    io.Writer
	looking   sync.WaitGroup // for the status, if it is read only once

	showsErrors bool // in the label error
}

func (e *exposition) newProvider(labels prometheus.Labels) (*sdkmetric.MeterProvider, error) {
	to := prometheus.WrapRegistererWith(labels, e.registry)
	exporter, err := otelprom.New(otelprom.WithRegisterer(to), otelprom.WithoutScopeInfo(), otelprom.WithoutTargetInfo())
	if err != nil {
		return nil, err
	}
	p := sdkmetric.NewMeterProvider(sdkmetric.WithReader(exporter))
	e.providers = append(e.providers, p)
	return p, nil
}

// add adds the metrics of tables. Tables that services share are reported once. service is empty
// unless there are several.
func (e *exposition) add(p *sdkmetric.MeterProvider, service string, all []store, every time.Duration) error {
	for _, s := range all {
		if slices.ContainsFunc(e.stores, func(o store) bool { return o.source == s.source && o.set == s.set && o.prefix == s.prefix }) {
			continue
		}
		e.stores = append(e.stores, s)
		db, err := e.pool(s.place)
		if err != nil {
			return err
		}
		add := map[string]func(*sdkmetric.MeterProvider, *source, *sql.DB, store, time.Duration) error{
			dialect.SetOutbox: e.addOutbox, dialect.SetInbox: e.addInbox, dialect.SetLog: e.addLog,
		}[s.set]
		from := &source{service: service}
		e.sources = append(e.sources, from)
		if err := add(p, from, db, s, every); err != nil {
			return err
		}
	}
	return nil
}

func (e *exposition) close() error {
	var errs []error
	for _, p := range e.providers {
		errs = append(errs, p.Shutdown(context.Background()))
	}
	for _, s := range e.sources {
		s.wait()
	}
	return errors.Join(errs...)
}

// print writes the metrics once. If no service can be read, it writes none and returns an error.
func (e *exposition) print(ctx context.Context, out io.Writer) error {
	errOut := e.errOut
	e.errOut = io.Discard // errors are returned or printed below instead
	usable, err := e.refresh(ctx)
	if !usable {
		return err
	}
	if err != nil {
		sayf(errOut, "seambus: %s\n", errtext.Clean(err))
	}
	e.looking.Wait()
	families, err := e.registry.Gather()
	if err != nil {
		return err
	}
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(out, family); err != nil {
			return err
		}
	}
	return nil
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.opentelemetry.io/otel/metric"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// verifyWatch repeats the comparison of `seambus verify` in the background of another command.
type verifyWatch struct {
	own          ownDrivers
	every, since time.Duration
	topics       []string
	report       atomic.Pointer[verify.Report]
	first        sync.WaitGroup // done after the first comparison
}

func (w *verifyWatch) bind(flags *pflag.FlagSet) {
	flags.DurationVar(&w.every, "verify-every", 0, "run seambus verify periodically, with this pause between runs, for example 10m (default: never)")
	flags.DurationVar(&w.since, "verify-since", 24*time.Hour, "with --verify-every: how far back to compare events")
	flags.StringArrayVar(&w.topics, "verify-topic", nil, "with --verify-every: only this topic; may be repeated")
}

// verifyOverdue is how long a comparison may take before the one before it no longer counts.
const verifyOverdue = time.Hour

// last returns the latest report, or nil. An overdue report is unknown, unless it has found a loss.
func (w *verifyWatch) last() *verify.Report {
	r := w.report.Load()
	if r == nil || time.Since(r.At) < w.every+verifyOverdue {
		return r
	}
	old := *r
	old.Doubts = append(slices.Clip(r.Doubts), "the next comparison is more than an hour late")
	if old.Status != verify.Missing {
		old.Status = verify.Unknown
	}
	return &old
}

// start does nothing without --verify-every. meters may be nil.
func (w *verifyWatch) start(c *cobra.Command, files []string, retired []transport.Subscription, meters metric.MeterProvider) (stop func(), err error) {
	if w.every == 0 && !c.Flags().Changed("verify-since") && w.topics == nil {
		return func() {}, nil
	}
	if err := w.check(files); err != nil {
		return nil, fmt.Errorf("%w: %w", errUsage, err)
	}
	if meters != nil {
		if err := metrics.ObserveVerify(meters, w.figures); err != nil {
			return nil, err
		}
	}
	all, err := loadCompared(c, files, w.own)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(c.Context())
	var running sync.WaitGroup
	w.first.Go(func() { w.compare(ctx, all, retired) })
	running.Go(func() {
		for w.first.Wait(); ; w.compare(ctx, all, retired) {
			if !clock.Sleep(ctx, w.every) {
				return
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
		_ = all.close() // nothing was written
	}, nil
}

func (w *verifyWatch) check(files []string) (err error) {
	if w.every < time.Second {
		err = fmt.Errorf("--verify-every is %v, want 1s or more", w.every)
	}
	if w.since < 2*w.every {
		err = errors.Join(err, fmt.Errorf("--verify-since is %v, want at least twice --verify-every, so that each event is compared", w.since))
	}
	if len(files) == 0 {
		err = errors.Join(err, errors.New("--verify-every requires --config, for each producer and consumer"))
	}
	return err
}

func (w *verifyWatch) compare(ctx context.Context, all *services, retired []transport.Subscription) {
	r, err := all.with(ctx, func(services []verify.Service) (*verify.Report, error) {
		return verify.Compare(ctx, services, verify.Options{Since: time.Now().Add(-w.since), Topics: w.topics, Retired: retired, MaxIDs: 100})
	})
	if r == nil {
		r = &verify.Report{Status: verify.Unknown, At: time.Now(), Doubts: []string{errtext.Clean(err)}}
	}
	w.report.Store(r)
}

func (w *verifyWatch) figures() (groups map[metrics.GroupID]metrics.Verified, certain bool) {
	r := w.last()
	if r == nil {
		return nil, false
	}
	groups = make(map[metrics.GroupID]metrics.Verified)
	certain = len(r.Doubts)+len(r.UnreadTopics) == 0
	for i := range r.Groups {
		g := &r.Groups[i]
		id := metrics.GroupID{Topic: g.Topic, Group: g.Group}
		groups[id] = metrics.Verified{Missing: groups[id].Missing + g.Missing, Orphans: groups[id].Orphans + g.Orphans}
		certain = certain && len(g.Doubts) == 0
	}
	return groups, certain
}

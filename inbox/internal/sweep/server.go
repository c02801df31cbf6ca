package sweep

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
)

// serverInterval is how often a running inbox asks which server answers.
const serverInterval = 10 * time.Second

// watchServer warns when the server may have lost commits, until ctx ends. It then lacks effects, and
// neither Kafka nor SQS delivers their events again.
func (s *Sweeper) watchServer(ctx context.Context) {
	ticker := time.NewTicker(min(serverInterval, s.cfg.Interval))
	defer ticker.Stop()
	defer s.cfg.Probe.Serve(func(ctx context.Context) error {
		return dbschema.Of(s.cfg.Store.Dialect).RepairSequences(ctx, s.cfg.DB, dialect.SetInbox, dialect.DefaultPrefix)
	})()
	watch := failover.NewWatch(s.cfg.DB, s.cfg.Store.Runner)
	for ctx.Err() == nil {
		change, err := watch.Look(ctx)
		if err == nil {
			s.cfg.Probe.Saw(ctx, watch.Server())
		}
		switch {
		case s.cfg.Probe.WaitOut(ctx, err, nil): // handlers and Check report other errors
			continue
		case change == failover.Restarted:
			s.cfg.Log.Get().InfoContext(ctx, "the inbox's database server has restarted after a clean shutdown")
		case change == failover.Replaced:
			s.cfg.Log.Get().WarnContext(ctx, "the inbox's database server has restarted or was replaced, so effects may be lost: run seambus verify")
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

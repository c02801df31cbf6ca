package sweep

import (
	"context"
	"time"
)

// serverInterval is how often a running inbox asks which server answers.
const serverInterval = 10 * time.Second

// watchServer warns when another server answers, until ctx ends. That server may lack effects, and
// neither Kafka nor SQS delivers their events again.
func (s *Sweeper) watchServer(ctx context.Context) {
	ticker := time.NewTicker(min(serverInterval, s.cfg.Interval))
	defer ticker.Stop()
	var known int64
	for {
		if server, err := s.cfg.Store.Server(ctx); err == nil { // handlers and Check report errors
			if known != 0 && server != known {
				s.cfg.Log.Get().WarnContext(ctx, "the inbox's database server has restarted or was replaced, so effects may be lost: run seambus verify")
			}
			known = server
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

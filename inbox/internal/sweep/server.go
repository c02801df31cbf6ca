package inbox

import (
	"context"
	"time"
)

// serverInterval is how often a running inbox asks which server answers.
const serverInterval = 10 * time.Second

// watchServer warns when another server answers, until ctx ends. That server may lack effects, and
// neither Kafka nor SQS delivers their events again.
func (in *Inbox) watchServer(ctx context.Context) {
	ticker := time.NewTicker(min(serverInterval, in.config.interval))
	defer ticker.Stop()
	var known int64
	for {
		if server, err := in.store.Server(ctx); err == nil { // handlers and Check report errors
			if known != 0 && server != known {
				in.log.Get().WarnContext(ctx, "the inbox's database server has restarted or was replaced, so effects may be lost: run seambus verify")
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

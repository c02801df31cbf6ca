package relay

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/swap"
)

// replacedPause is long, because each comparison of the brokers reads many rows. Only a deployment ends the wait.
const replacedPause = 30 * time.Second

// rollout is the wait of a relay for a step of a broker migration.
type rollout struct {
	log     *slog.Logger
	failing *sync.Map // of the [Relay]

	pause time.Duration // the latest one, or zero
}

// awaits reports whether the result of a round only says that relays with the files of another step
// of a broker migration still run. That is not a failure, however long it lasts: a canary runs for hours.
// A relay whose transport was replaced waits too, and reports its topics as failing.
func (w *rollout) awaits(err error) (pause time.Duration, waits bool) {
	other, refused := errors.AsType[*store.OtherBrokerError](err)
	replaced, isReplaced := errors.AsType[*swap.ReplacedError](err)
	switch {
	case isReplaced:
		if w.pause != replacedPause {
			w.log.Warn("change of broker waits", "reason", replaced.Error())
		}
		for _, topic := range replaced.Topics {
			w.failing.Store(topic, topicFailure{at: time.Now(), err: replaced})
		}
		w.pause = replacedPause
		return w.pause, true
	case refused && other.Rollout:
		if w.pause == 0 {
			w.log.Info("relay waits for the end of a rollout, other relays publish", "running", other.Running, "own", other.Own)
		}
		w.pause = min(max(2*w.pause, dbFirstBackoff), dbMaxBackoff)
		return w.pause, true
	case err == nil && w.pause != 0:
		w.log.Info("relay no longer waits for a rollout")
		w.pause = 0
	}
	return 0, false
}

package clusters

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
)

const (
	sagaGroup = "timer"
	deadlines = sagaGroup + "-deadlines"
)

// addSaga gives the consumers a saga, and an outbox for its deadlines.
func addSaga(w *world) {
	separateBroker(w)
	w.groups = append(w.groups, sagaGroup)
	if w.transport == plainSQS {
		w.groups = []string{sagaGroup}
	}
}

func (w *world) hasSaga() bool { return slices.Contains(w.groups, sagaGroup) }

// deadlineWaitOnSQS is the limit for a deadline behind a backlog. The later events of its instance wait with it.
// The manual allows more if the queue is never empty. On an idle machine, the queue of these cases is often empty.
func deadlineWaitOnSQS(backlog time.Duration) time.Duration { return 2*backlog + time.Minute }

// withoutDeadlines leaves out the effects of the instances to which the service gives deadlines.
func withoutDeadlines(h model.History) *model.History {
	hasDeadline := map[string]bool{}
	for _, w := range h.Writes {
		hasDeadline[w.Events[0].ID] = strings.HasSuffix(w.Key, "0")
	}
	h.End.Effects = slices.DeleteFunc(slices.Clone(h.End.Effects), func(e model.Effect) bool { return e.Group == sagaGroup && hasDeadline[e.ID] })
	return &h
}

// outdateBackupOfSaga returns when the backup lacks effects of each key, and a deadline that it lacks waits
// on the broker, as after a crash at that moment. The restore takes the pause back.
//
// It does not wait for new events, because on SQS they follow their deadlines a minute late. The backup would
// then lack thousands of events, and the limit of recovery would measure the machine's speed.
func (w *world) outdateBackupOfSaga() {
	anyTime := time.Unix(0, 0)
	w.awaitEffects(anyTime)
	run(w.t, w.seambus("inbox", "pause", "--config", w.file(consumer), "--group", sagaGroup, "--topic", deadlines, "--by", operator, "--why", w.name))
	w.awaitEffects(anyTime)
	last := w.db.primary.count(`SELECT max(seq) FROM seambus_outbox`)
	w.await("a later deadline is published", func() bool {
		return w.db.primary.count(`SELECT count(published_at) FROM seambus_outbox WHERE seq > $1`, last) > 0
	})
}

// repairDroppedDeadlines follows the runbook's advice for a start less than five minutes after the loss. SQS
// has then dropped the deadlines that the restored outbox has sent again.
func (w *world) repairDroppedDeadlines() {
	w.awaitFlow()
	out := run(w.t, w.seambus("verify", "--config", w.file(consumer), "--topic", deadlines, "--repair", "--out-of-order", "--by", operator, "--why", w.name))
	w.notef("%s", out)
}

// judgeSaga waits until each deadline has run, and verify finds all topics complete.
func (w *world) judgeSaga() {
	w.await("each deadline has run", func() bool {
		return w.db.primary.count(`SELECT count(*) FROM seambus_sagas WHERE details LIKE '%"deadlines"%'`) == 0
	})
	w.await("verify is complete for all topics", func() bool {
		var r struct{ Status string }
		out, _ := w.seambus("verify", "--config", w.file(producer), "--config", w.file(consumer), "--json").Output()
		check(w.t, json.Unmarshal(out, &r))
		return r.Status == "complete"
	})
}

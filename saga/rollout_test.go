package saga_test

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/saga"
)

// In old tables a finished instance can still have stored events.
func TestStoredEventOfAFinishedInstanceRunsNextOrIsInTheAudit(t *testing.T) {
	inKit(t, newSaga(saga.AfterEnd(answers, func(ctx context.Context, in *instance, c command) error {
		return obey(ctx, in, do("ended "+c.Do))
	})), func(t *testing.T, k kit) {
		defer k.pause(t, deadlines)()
		began := time.Now().Add(-time.Hour)
		for _, id := range []string{"a", "b"} {
			k.publishAt(t, answers, began.Add(2*time.Minute), command{ID: id, Do: "late"})
			await.Virtual(time.Second)
			k.publishAt(t, starts, began, command{ID: id, Do: "after x 1m"})
			await.Virtual(time.Second)
		}
		execAll(t, k, `UPDATE seambus_sagas SET status = 'finished', due_at = 1, details = json_remove(details, '$.deadlines', '$.recorded')`)
		k.Publish(answers, do("next"))
		await.Virtual(time.Second)
		must(t, hasLog(k.DB(), "after x 1m, ended late, ended next"))
		_, err := k.Inbox().Sweep(t.Context())
		must(t, err)
		if noted := count(t, k.DB(), "seambus_audit WHERE action = 'expire' AND topic = 'answers'"); noted != 1 || rowOf(t, k.DB(), "b").ID != "" {
			t.Errorf("the audit names %d events, want the one of the deleted instance", noted)
		}
	})
}

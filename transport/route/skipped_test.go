package route_test

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// shortLived is a broker that deletes events after 15 seconds, also unread ones.
type shortLived struct{ *sqllog.Transport }

func (shortLived) Retention(context.Context, string) (time.Duration, error) {
	return 15 * time.Second, nil
}

func (b shortLived) Capabilities() transport.Capabilities {
	caps := b.Transport.Capabilities()
	caps.InDatabase = false
	return caps
}

func TestAGroupThatWasDownBeyondBothRetentionsHandlesTheCopy(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.brokers["a"] = shortLived{s.a}
		s.inboxOptions = []inbox.Option{inbox.WithRetention(20 * time.Second), inbox.WithSweepInterval(5 * time.Second)}
		s.pass()
		s.stays("0", "1")
		s.stop("group")
		s.publish("shop", "2")
		await.Virtual(time.Minute)
		_, err := s.shop.ExecContext(s.t.Context(), `DELETE FROM a_log`) // as by its retention
		check(s.t, err)
		s.consume(s.routed(aToB))
		s.has("0", "1", "2")
		s.publish("shop", "3")
		s.stays("0", "1", "2", "3")
	})
}

func TestTheAuditNamesASkippedCopyThatTheOldBrokerHadDeleted(t *testing.T) {
	inBubble(t, func(s *scene) {
		s.passForgetfully()
		s.stop("group")
		s.publish("shop", "2")
		await.Virtual(time.Minute)
		_, err := s.shop.ExecContext(s.t.Context(), `DELETE FROM a_log`) // as by its retention
		check(s.t, err)
		s.publish("shop", "3")
		s.consume(s.routed(aToB))
		s.stays("0", "1", "3")

		in, err := inbox.New(s.own)
		check(s.t, err)
		audit, err := in.Audits(s.t.Context(), 0, 10)
		check(s.t, err)
		if len(audit) != 1 || audit[0].Action != "skip copy" || audit[0].Group != "billing" {
			s.t.Errorf("the audit is %+v, want one skipped copy", audit)
		}
	})
}

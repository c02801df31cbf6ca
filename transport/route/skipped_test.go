package route_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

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

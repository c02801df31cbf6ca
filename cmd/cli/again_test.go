package cli

import (
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/memory"
)

func TestBackfillAgainParksTheAppliedEventsOfAKey(t *testing.T) {
	t.Parallel()
	s := newShop(t, dialecttest.SQLite(t), memory.SQS)
	s.join("billing", bus.WithOutbox(s.box))
	s.record()
	s.record()
	s.wantAll("billing")
	s.await(1, `SELECT count(*) FROM seambus_retentions WHERE topic = 'orders'`)
	args := []string{"backfill", "--group", "billing", "--topic", "orders", "--by", "ada", "--why", "bug"}
	for _, wrong := range [][]string{{"--key", "k1"}, {"--again"}, {"--again", "--since", "1h", "--key", ""}, {"--again", "--key", "k1", "--end"}} {
		s.command(exitUsage, append(args, wrong...)...)
	}
	if out := s.command(exitOK, append(args, "--again", "--key", "k1")...); !strings.Contains(out, "will reprocess 2 events") {
		t.Errorf("output: %s", out)
	}
	s.await(2, `SELECT count(*) FROM seambus_audit WHERE partition_key = 'k1' AND who = 'ada'`)
}

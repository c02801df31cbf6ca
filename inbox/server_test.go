package inbox_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestRunWarnsWhenAnotherServerAnswers(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		var log await.Buffer
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox), inbox.WithSweepInterval(time.Second), inbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		must(t, err)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- in.Run(ctx) }()
		await.That(t, "the inbox warns", func() bool {
			must(t, failOver()) // the first one may come before the inbox has asked
			return strings.Contains(log.String(), "effects may be lost")
		})
		stop()
		must(t, <-ended)
	})
}

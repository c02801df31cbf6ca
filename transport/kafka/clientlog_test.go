package kafka

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestCommitAroundARebalanceLogsNoWarning(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	l := clientLogger{log: slog.New(slog.NewTextHandler(&log, nil)), warnings: new(repeats)}
	l.Log(kgo.LogLevelWarn, "received an OffsetCommitResponse after our group session has ended, unable to handle this (were we kicked from the group?)")
	l.Log(kgo.LogLevelWarn, "unable to open connection to broker")
	if got := log.String(); strings.Count(got, "WARN") != 1 || !strings.Contains(got, "unable to open") {
		t.Errorf("want only the warning about the connection, got:\n%s", got)
	}
}

func TestDeadlineOfACallerIsNoWarningOfTheClient(t *testing.T) {
	t.Parallel()
	const msg = "read from broker errored, killing connection after 0 successful responses (is SASL missing?)"
	for err, want := range map[error]bool{context.DeadlineExceeded: false, io.EOF: true} {
		var log strings.Builder
		clientLogger{log: slog.New(slog.NewTextHandler(&log, nil)), warnings: new(repeats)}.Log(kgo.LogLevelWarn, msg, "err", err)
		if got := strings.Contains(log.String(), "WARN"); got != want {
			t.Errorf("%v: a warning is %v, want %v", err, got, want)
		}
	}
}

package watermillkafka_test

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/watermillkafka"
)

// The deadlines of a saga wait after each other error.
func TestOnlyARefusedRightRulesTheLagOut(t *testing.T) {
	t.Parallel()
	for cause, want := range map[*kerr.Error]bool{kerr.GroupAuthorizationFailed: true, kerr.UnknownServerError: false} {
		fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
		wmtest.Must(t, err)
		t.Cleanup(fake.Close)
		fake.ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			resp := r.ResponseKind().(*kmsg.OffsetFetchResponse)
			resp.ErrorCode, resp.Groups = cause.Code, []kmsg.OffsetFetchResponseGroup{{Group: "mail", ErrorCode: cause.Code}}
			return resp, nil, true
		})
		s := watermillkafka.Driver().(*watermillkafka.Settings)
		s.Brokers, s.Sarama = fake.ListenAddrs(), quick
		tr, err := s.Open(t.Context(), transport.Needs{Logger: slog.New(slog.DiscardHandler)})
		wmtest.Must(t, err)
		if _, err := tr.(transport.Lagger).Lag(t.Context(), "orders", "mail"); err == nil || errors.Is(err, errors.ErrUnsupported) != want {
			t.Errorf("%v: got %v", cause, err)
		}
		wmtest.Must(t, tr.Close())
	}
}

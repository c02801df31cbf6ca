package contract_test

import (
	"encoding/json"
	"math/big"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/apipb"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/protoevent"
	"github.com/seambus/seambus/internal/ops/contract"
)

type (
	besideMessage struct {
		mixin
		Tenant string
	}
	twoMessages struct {
		*apipb.Api
		mixin
	}
	localBesideMessage struct {
		mixin
		Tenant string `json:"-"`
	}
	besideTime struct {
		time.Time
		Note string
	}
	// writesBoth replaces the methods of the embedded time.
	writesBoth besideTime
	// readsInterface chooses the concrete type itself.
	readsInterface struct{ Cause error }
)

func (w writesBoth) MarshalJSON() ([]byte, error) { return json.Marshal([]any{w.Time, w.Note}) }
func (w *writesBoth) UnmarshalJSON(b []byte) error {
	return json.Unmarshal(b, &[]any{&w.Time, &w.Note})
}
func (*readsInterface) UnmarshalJSON([]byte) error { return nil }

func TestTopicAndContractReportTheSameLosses(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		e    event.Event
		want string
	}{
		{besideMessage{}, `field "Tenant": only the embedded protobuf message`},
		{struct{ besideMessage }{}, `field "Tenant"`},
		{twoMessages{}, `field "mixin"`},
		{value[besideTime]{}, `field "v.Note": the methods of the embedded time.Time`},
		{value[map[string]big.Int]{}, "use *big.Int"},
		{value[[]error]{}, `field "v[]": encoding/json cannot decode the interface error`},
		{localBesideMessage{}, ""},
		{value[writesBoth]{}, ""},
		{value[readsInterface]{}, ""},
	} {
		topic := event.NewTopic("orders", tc.e).WithCodec(protoevent.Codec{})
		_, err := contract.Of(topic)
		refusal := ""
		if err != nil {
			refusal = err.Error()
		}
		for _, got := range []string{refusal, strings.Join(topic.Warnings(), "\n")} {
			if !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
				t.Errorf("%T: got %q, want %q", tc.e, got, tc.want)
			}
		}
	}
}

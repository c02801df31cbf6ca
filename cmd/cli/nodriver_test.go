package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/pubsub"
)

// pubSubFile returns a migrated configuration whose transport has the password sesame.
func pubSubFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "seambus.yaml")
	succeeds(t, os.WriteFile(file+".password", []byte("sesame"), 0o600))
	succeeds(t, os.WriteFile(file, fmt.Appendf(nil, `version: 1
service: shop
transport: pigeon://app:${file:%s.password}@roof/0?loft=a&loft=b
databases: {main: {url: "sqlite://%[1]s.db"}}
outboxes: {shop: {database: main}}
inbox: {database: main}
subscriptions: {orders/billing: {}}
watch: [prices]
`, file), 0o600))
	wantAnswers(t, file, nil, []pubSubAnswer{{"migrate up", exitOK, ""}})
	return file
}

type pubSubAnswer struct {
	line    string
	code    int
	pattern string
}

func wantAnswers(t *testing.T, file string, driver transport.Driver, answers []pubSubAnswer) {
	t.Helper()
	never := regexp.MustCompile(`sesame|pigeon is ready|does not answer|own process`)
	for _, want := range answers {
		var out bytes.Buffer
		code := run(t.Context(), append(strings.Fields(want.line), "--config", file), &out, &out, driver)
		if code != want.code || !regexp.MustCompile(want.pattern).Match(out.Bytes()) || never.Match(out.Bytes()) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", want.line, code, want.code, want.pattern, &out)
		}
	}
}

func TestCommandsWorkWithoutTheDriverOfTheirFile(t *testing.T) {
	t.Parallel()
	const refusal = "needs the broker, but has no driver for pigeon: build the CLI"
	wantAnswers(t, pubSubFile(t), nil, []pubSubAnswer{
		{"check", exitOK, `(?s)ok +inbox.*unknown .*no driver for pigeon.*no problems, 1 unknown`},
		{"check --offline", exitOK, "no driver for pigeon"},
		{"check --set transport.pigeon.any.key=1", exitOK, "1 unknown"},
		{"check --set transport=nsq://roof", exitOK, "no driver for nsq"},
		{"check --set transport=watermill-redis://roof", exitOK, "no driver for watermill-redis"},
		{"check --set transport=pigeon://app:sesame@roof", exitWrong, "password in plain text"},
		{"check --set transport=kafak://roof", exitWrong, `did you mean "kafka"\? Otherwise pass its driver to cli.Main`},
		{"check --set transport=slq://main", exitWrong, "did you mean"},
		{"check --set transport=rabbit://roof", exitWrong, `did you mean "rabbitmq"`},
		{"check --set transport=ampq://roof", exitWrong, "has no driver in this program"},
		{"check --set transport=postgres://roof/shop", exitWrong, "has no driver in this program"},
		{"describe", exitOK, "pigeon"},
		{"status", exitUnknown, `orders +0 +0s +unknown`},
		{"verify", exitOK, ""},
		{"outbox status", exitOK, ""},
		{"relay", exitFailed, refusal},
		{"drill all", exitFailed, refusal},
		{"create", exitFailed, "no driver for pigeon.*use the broker's own tools"},
	})
}

func TestCheckWithTheDriverNamesThePromisesThatAPubSubLacks(t *testing.T) {
	t.Parallel()
	driver := pubsub.NewDriver("pigeon", func(context.Context, string) (pubsub.Config, error) {
		return pubsub.Config{Publisher: struct{ message.Publisher }{gochannel.NewGoChannel(gochannel.Config{}, nil)}}, nil
	})
	wantAnswers(t, pubSubFile(t), driver, []pubSubAnswer{
		{"check", exitOK, `(?s)warn .*out of order.*warn .*watchers of topic "prices".*unknown .*cannot check the broker`},
		{"check --set subscriptions.orders/billing.on_dead=hold", exitWrong, `wrong .*on_dead: blocking a key behind a dead letter needs ordered delivery`},
		{"drill all", exitUsage, "the pigeon transport does not guarantee"},
	})
}

func TestStatusAcceptsAPubSubInTheServicesProcess(t *testing.T) {
	t.Parallel()
	driver := pubsub.NewDriver("pigeon", func(context.Context, string) (pubsub.Config, error) {
		return pubsub.Config{Publisher: gochannel.NewGoChannel(gochannel.Config{}, nil)}, nil
	})
	wantAnswers(t, pubSubFile(t), driver, []pubSubAnswer{{"status", exitUnknown, `orders +0 +0s +unknown`}})
}

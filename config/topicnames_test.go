package config_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
)

// No other test may create topics with names like these, because the names are global.
var (
	patients = event.NewTopic("patients", configtest.Placed{})
	_        = event.NewTopic("diagnoses", configtest.Placed{})
)

// loggedStack opens a service with an outbox on memory, and more settings.
func loggedStack(t *testing.T, more string) (*config.Stack, *await.Buffer) {
	t.Helper()
	log := new(await.Buffer)
	text := fmt.Sprintf("version: 1\ntransport: memory\noutboxes: {default: {}}\ndatabases: {main: {url: %q}}\n%s",
		"sqlite://"+filepath.Join(t.TempDir(), "shop.db"), more)
	return configtest.Open(t, text, config.WithLogger(slog.New(slog.NewTextHandler(log, nil)))), log
}

func recordPatient(t *testing.T, s *config.Stack) {
	t.Helper()
	box := s.Outbox("")
	noError(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, patients, configtest.Placed{OrderID: 1}) }))
}

func publishPatient(t *testing.T, s *config.Stack) {
	t.Helper()
	noError(t, s.Bus().Publish(t.Context(), patients, configtest.Placed{OrderID: 1}))
}

// runUntil runs the stack until the fact is true.
func runUntil(t *testing.T, s *config.Stack, what string, fact func() bool) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	noError(t, s.RunWith(ctx, func(context.Context) error {
		defer stop() // a shutdown; a job that ends by itself would wait for its events
		await.Receive(t, "the start", s.Bus().Ready())
		await.That(t, what, fact)
		return nil
	}))
}

func TestSettingThatNamesNoTopicIsLoggedOnce(t *testing.T) {
	t.Parallel()
	const line = ` msg="setting refers to a topic that this program does not use" setting=`
	uses := map[string]func(*testing.T, *config.Stack){
		"record":  func(t *testing.T, s *config.Stack) { recordPatient(t, s); recordPatient(t, s) },
		"publish": func(t *testing.T, s *config.Stack) { publishPatient(t, s); publishPatient(t, s) },
		"start":   func(t *testing.T, s *config.Stack) { runUntil(t, s, "nothing", func() bool { return true }) },
	}
	for name, tc := range map[string]struct{ setting, want string }{
		"misspelt route":     {"topics: {Patients: {transport: memory}}", "WARN" + line + "topics name=Patients similar_topic=patients"},
		"other route":        {"topics: {sick-people: {transport: memory}}", "INFO" + line + "topics name=sick-people remedy"},
		"topic not yet used": {"encryption: {diagnoses: {keys: /keys}}\ntopics: {diagnoses: {transport: memory}}", ""},
	} {
		for how, use := range uses {
			t.Run(name+"/"+how, func(t *testing.T) {
				t.Parallel()
				s, log := loggedStack(t, tc.setting)
				use(t, s)
				if got := log.String(); !strings.Contains(got, tc.want) || strings.Count(got, line) != min(len(tc.want), 1) {
					t.Errorf("the log is\n%swant only %q", got, tc.want)
				}
			})
		}
	}
}

func TestNameUnderEncryptionThatIsNoTopicIsRefused(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"patient":     `encryption: "patient" is not a topic of this program: write "patients"`,
		"sick-people": `encryption: "sick-people" is not a topic of this program: correct the name`,
	} {
		s, _ := loggedStack(t, "encryption: {diagnoses: {keys: /keys}, "+name+": {keys: /keys}}")
		configtest.WantAll(t, fmt.Sprint(s.Bus().Publish(t.Context(), patients, configtest.Placed{OrderID: 1})), want)
		err := s.RunWith(t.Context(), func(ctx context.Context) error {
			select {
			case <-s.Bus().Ready():
			case <-ctx.Done():
			}
			return nil
		})
		if !errors.Is(err, bus.ErrConfig) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "diagnoses") {
			t.Errorf("Run returned %v, want only %s", err, want)
		}
	}
}

func TestMisspelledNameUnderTopicsIsRefusedAtStartup(t *testing.T) {
	t.Parallel()
	for topics, refused := range map[string]bool{
		"patient: {transport: log}":                                true,
		"Patients: {transport: log}":                               true,
		"patient: {transport: log}, patients: {transport: memory}": false, // the remedy for a shared file
		"patients-v2: {transport: log}":                            false, // after a rollback
		"sick-people: {transport: log}":                            false,
		"patient: {transport: memory}":                             false, // changes no route
	} {
		s, _ := loggedStack(t, "transports: {log: 'sql://main'}\ntopics: {"+topics+"}")
		err := s.RunWith(t.Context(), func(context.Context) error { return nil })
		if refused {
			configtest.WantAll(t, fmt.Sprint(err), `the similar topic "patients" would use the default transport`, "add `patients: {transport: memory}`")
		} else if err != nil {
			t.Errorf("%s: %v", topics, err)
		}
	}
}

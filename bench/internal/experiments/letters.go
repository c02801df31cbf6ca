package experiments

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/inbox"
)

// wantedLetters is how many letters have the error that the operator looks for.
const wantedLetters = 120

func manyLetters() frame.Experiment {
	return frame.Experiment{
		Name:     "letters",
		Question: "How long does an operator wait for the console among 100,000 dead letters?",
		How: "All letters have one cause, and each holds its own key. 120 of them, spread over the table, have another error. The steps are the list of " +
			"causes, the cause's list, the list narrowed by the error's text, the confirmation, and the redrive until its last letter is ready. Each step " +
			"is timed once, and \"max\" is the slowest. The confirmation of a discard of all letters is not among these steps. No handler runs.",
		Needs:  []string{frame.Postgres, frame.MariaDB},
		Metric: frame.Max,
		Cases: func(size frame.Size) (cases []frame.Case) {
			letters := frame.Of(size, 1000, 100_000, 100_000)
			run := func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
				return redriveAmong(ctx, d, letters)
			}
			for _, service := range []string{stand.SQLite, frame.Postgres, frame.MariaDB} {
				cases = append(cases, frame.Case{Name: service, Sides: []frame.Side{{Name: service, Run: onDatabase(service, run)}}})
			}
			return cases
		},
	}
}

func redriveAmong(ctx context.Context, d *stand.Database, letters int) (frame.Sample, error) {
	db, err := d.Open()
	if err != nil {
		return nil, err
	}
	in, err := inbox.New(db, inbox.WithMigrate())
	if err != nil {
		return nil, err
	}
	if err := fillLetters(ctx, d, db, letters); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	pages, err := console.Handler(ctx, []console.Service{{Inbox: in}},
		console.WithUsers(func(*http.Request) console.User { return console.User{Name: "ada", Reads: true, Changes: true} }))
	if err != nil {
		return nil, err
	}
	v := visit{pages: pages, sample: frame.Sample{}}
	v.step(ctx, "confirmation of all", "/confirm?action=discard&all=1", fmt.Sprintf("%d,000 dead letters", letters/1000))
	delete(v.sample, frame.Max) // that step is not narrowed
	const narrowed = "cause=c&error=answered+503&all=1"
	v.step(ctx, "causes", "/dead", "cause?")
	v.step(ctx, "list", "/letters?cause=c", "1 to 50 of")
	v.step(ctx, "narrowed list", "/letters?"+narrowed, "1 to 50 of 120 dead letters")
	confirmation := v.step(ctx, "confirmation", "/confirm?action=redrive&"+narrowed, ">Redrive 120 dead letters<")
	v.redrive(ctx, narrowed, confirmation)
	if v.err != nil {
		return nil, v.err
	}
	var ready, wanted int
	err = db.QueryRowContext(ctx, `SELECT count(*), count(CASE WHEN reason LIKE '%503' THEN 1 END) FROM seambus_parked WHERE state = 'ready'`).Scan(&ready, &wanted)
	if err == nil && (ready != wantedLetters || wanted != wantedLetters) {
		err = fmt.Errorf("%d letters were redriven, %d of them with the error; want %d", ready, wanted, wantedLetters)
	}
	return v.sample, err
}

// fillLetters writes the rows itself, because handlers would need minutes to fail so often.
func fillLetters(ctx context.Context, d *stand.Database, db *sql.DB, letters int) error {
	every, at := letters/wantedLetters, time.Now().UnixMicro()
	now, payload := "CURRENT_TIMESTAMP", "'"+strings.Repeat("x", 200)+"'"
	if d.Service == stand.SQLite {
		now, payload = "parked_at", "zeroblob(200)"
	}
	var statements, rows []string
	for n := 1; n <= letters; n++ {
		code := 402
		if n%every == 0 && n/every <= wantedLetters {
			code = 503
		}
		rows = append(rows, fmt.Sprintf(`('billing', 'orders', '%[1]d', 'shop', '%[1]d', 'order.placed', 'h', '%[1]d', '{}', %[2]s, 'dead', 1, 10, 'transient',
'charge order %[1]d: payment provider answered %[3]d', '[]', 'c', %[4]d)`, n, payload, code, at-int64(letters-n)))
		if len(rows) == 1000 {
			statements = append(statements, `INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid,
metadata, payload, state, holds, attempts, class, reason, history, cause, parked_at) VALUES `+strings.Join(rows, ","))
			rows = nil
		}
	}
	statements = append(statements, `INSERT INTO seambus_held (grp, topic, partition_key, state, since)
SELECT grp, topic, partition_key, 'held', `+now+` FROM seambus_parked`)
	if d.Service == frame.Postgres { // the server would do this by itself
		statements = append(statements, `ANALYZE seambus_parked, seambus_held`)
	}
	for _, text := range statements {
		if _, err := db.ExecContext(ctx, text); err != nil {
			return fmt.Errorf("fill the inbox: %w", err)
		}
	}
	return nil
}

// visit times the pages of a console. It keeps the first error.
type visit struct {
	pages  http.Handler
	sample frame.Sample
	err    error
}

// step times a page, and checks that it has a text.
func (v *visit) step(ctx context.Context, name, link, want string) string {
	defer v.note(name, time.Now())
	return v.get(ctx, link, want)
}

func (v *visit) note(name string, began time.Time) {
	ms := time.Since(began).Seconds() * 1000
	v.sample[name+" ms"], v.sample[frame.Max] = ms, max(ms, v.sample[frame.Max])
}

func (v *visit) get(ctx context.Context, link, want string) string {
	w := httptest.NewRecorder()
	v.pages.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, link, nil))
	if v.err == nil && (w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want)) {
		v.err = fmt.Errorf("%s has the status %d, or lacks %q:\n%s", link, w.Code, want, w.Body)
	}
	return w.Body.String()
}

// redrive sends the form of a confirmation, and waits for the end of the order.
func (v *visit) redrive(ctx context.Context, selection, confirmation string) {
	defer v.note("redrive", time.Now())
	form := url.Values{"action": {"redrive"}, "why": {"bench"}, "rate": {"10000"}}
	if seal := regexp.MustCompile(`name="seal" value="([^"]+)"`).FindStringSubmatch(confirmation); seal != nil {
		form.Set("seal", seal[1])
	}
	r, w := httptest.NewRequestWithContext(ctx, http.MethodPost, "/act?"+selection, strings.NewReader(form.Encode())), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	v.pages.ServeHTTP(w, r)
	for job := "/" + w.Header().Get("Location"); v.err == nil && strings.Contains(v.get(ctx, job, `id="state"`), "Running:"); {
		time.Sleep(100 * time.Millisecond)
	}
}

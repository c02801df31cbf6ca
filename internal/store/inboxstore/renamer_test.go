package inboxstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// renameFixture has all tables of Seambus in one database. Each table with a group's name has a row of the
// group mail and one of the group other. If it has topics, mail has a second row with another topic.
type renameFixture struct {
	*testing.T
	d      dialecttest.Database
	of     dialect.Dialect
	db     *sql.DB
	tables []string // from the database's catalog
}

var (
	namesGroup   = regexp.MustCompile(`(?i)grp|group`)
	numberColumn = regexp.MustCompile(`INT|NUMERIC`)
	timeColumn   = regexp.MustCompile(`TIME`)
	bytesColumn  = regexp.MustCompile(`BLOB|BYTEA`)
)

func newRenameFixture(t *testing.T, d dialecttest.Database) *renameFixture {
	f := &renameFixture{T: t, d: d, db: d.Migrated(t, dialect.SetOutbox, dialect.SetRecurring, dialect.SetInbox, dialect.SetLog, dialect.SetWatch)}
	var err error
	f.of, err = dialect.For(f.db)
	f.must(err)
	for _, table := range dialecttest.Tables(t, f.db) {
		if columns := f.columns(table); slices.ContainsFunc(columns, func(c *sql.ColumnType) bool { return namesGroup.MatchString(c.Name()) }) {
			f.tables = append(f.tables, table)
			f.insert(table, "mail", 11)
			f.insert(table, "other", 12)
			if f.rowsOfMail(table) == 2 {
				f.insert(table, "mail", 13)
			}
		}
	}
	return f
}

func (f *renameFixture) rowsOfMail(table string) int {
	if slices.ContainsFunc(f.columns(table), func(c *sql.ColumnType) bool { return c.Name() == "topic" }) {
		return 2
	}
	return 1
}

func (f *renameFixture) must(err error) {
	if f.Helper(); err != nil {
		f.Fatal(err)
	}
}

func (f *renameFixture) columns(table string) []*sql.ColumnType {
	rows, err := f.db.Query(`SELECT * FROM ` + table)
	f.must(err)
	defer rows.Close()
	columns, err := rows.ColumnTypes()
	f.must(errors.Join(err, rows.Err()))
	return columns
}

// insert adds a row whose other columns have the value n. A low n would collide with a sequence.
func (f *renameFixture) insert(table, group string, n int) {
	q := new(dialect.Query)
	q.Add(`INSERT INTO ` + table + ` VALUES (`)
	for i, c := range f.columns(table) {
		if i > 0 {
			q.Add(`, `)
		}
		switch kind := c.DatabaseTypeName(); {
		case namesGroup.MatchString(c.Name()):
			q.Add(`?`, group)
		case numberColumn.MatchString(kind):
			q.Add(fmt.Sprint(n))
		case timeColumn.MatchString(kind):
			q.Add(`{now}`)
		case bytesColumn.MatchString(kind):
			q.Add(`?`, fmt.Append(nil, n))
		default:
			q.Add(`?`, fmt.Sprint(n))
		}
	}
	f.d.Exec(f, f.db, q.String()+`)`, q.Args...)
}

func (f *renameFixture) count(table, where string) (n int) {
	f.Helper()
	f.must(f.db.QueryRow(`SELECT count(*) FROM ` + table + ` WHERE ` + where).Scan(&n))
	return n
}

func (f *renameFixture) renamer(db *sql.DB) *Renamer {
	r, err := NewRenamer(f.Context(), db, f.of)
	f.must(err)
	return r
}

func (f *renameFixture) rename(db *sql.DB) error {
	return f.renamer(db).Rename(f.Context(), Rename{From: "mail", To: "letters", By: "ada", Why: "test"}, func(_, _ *GroupRecords) error { return nil })
}

func (f *renameFixture) wantNoChange() {
	f.Helper()
	for _, table := range f.tables {
		if f.count(table, `grp = 'mail'`) == 0 || f.count(table, `grp = 'letters'`) > 0 {
			f.Errorf("%s was changed", table)
		}
	}
}

func TestRenameLeavesOutNoTableWithTheNameOfAGroup(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		f := newRenameFixture(t, d)
		shown, err := f.renamer(f.db).Read(t.Context(), "mail")
		f.must(err)
		f.must(f.rename(f.db))
		for _, table := range f.tables {
			n := f.rowsOfMail(table)
			want := [...]int{n, 0, n, 1}
			switch table {
			case "seambus_log_groups", "seambus_log_positions", "seambus_log_members": // they are the broker
				want = [...]int{0, n, 0, 1}
			case "seambus_audit":
				want[2]++
			}
			got := [...]int{int(shown.Rows[table]), f.count(table, `grp = 'mail'`), f.count(table, `grp = 'letters'`), f.count(table, `grp = 'other'`)}
			if got != want {
				t.Errorf("%s: the rows that are shown, and those of mail, letters and other are %v, want %v; is it in groupTables?", table, got, want)
			}
		}
		if f.count("seambus_audit", `action = 'rename' AND who = 'ada' AND why = 'test (old name: mail)' AND grp = 'letters'
AND topic = '' AND partition_key = '' AND source = '' AND event_id = ''`) != 1 {
			t.Error("the audit lacks an entry that names the group and no event")
		}
	})
}

func TestRenameThatFailsOrIsRefusedChangesNothing(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		f := newRenameFixture(t, d)
		failure := errors.New("the test says no")
		failsLast := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.HasPrefix(text, "INSERT INTO seambus_audit") {
				return failure
			}
			return nil
		}})
		refused := f.renamer(f.db).Rename(t.Context(), Rename{From: "mail", To: "letters"}, func(_, _ *GroupRecords) error { return failure })
		if failed := f.rename(failsLast); !errors.Is(failed, failure) || !errors.Is(refused, failure) {
			t.Errorf("got %v and %v", failed, refused)
		}
		f.wantNoChange()
		if !f.of.Shared() { // SQLite has one writer
			return
		}
		overtaken := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.HasPrefix(text, "UPDATE seambus_audit") {
				f.insert("seambus_inbox", "mail", 14)
			}
			return nil
		}})
		if err := f.rename(overtaken); !errors.Is(err, errWrittenMeanwhile) {
			t.Errorf("with a process that writes: got %v", err)
		}
		f.wantNoChange()
	})
}

// The keys of notes and summaries are digests of the group's name.
func TestRenameKeepsNotesAndDeletesSummaries(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		f, ctx := newRenameFixture(t, d), t.Context()
		s, err := Open(ctx, f.db, f.of, sql.LevelDefault)
		f.must(err)
		d.Exec(t, f.db, `UPDATE seambus_parked SET state = 'dead', cause = NULL WHERE grp = 'mail'`)
		_, err = s.Causes.FindCauses(ctx, 10)
		f.must(err)
		topics := []string{"11", "13"}
		for _, n := range topics {
			f.must(s.Causes.Note(ctx, causeOf("mail", n, n, n, n), CauseNote{Text: "ticket " + n}))
			f.must(s.Causes.Note(ctx, causeOf("letters", n, n, n, n), CauseNote{Text: "of an earlier group"}))
			_, err = NewSummaries(f.db, f.of).Report(ctx, Subscription{Group: "mail", Topic: n}, "process", &consume.Snapshot{}, true)
			f.must(err)
		}

		f.must(f.rename(f.db))
		_, err = s.Causes.FindCauses(ctx, 10)
		f.must(err)
		for _, n := range topics {
			if f.count(`seambus_notes n JOIN seambus_parked p ON p.cause = n.cause`, `p.grp = 'letters' AND n.note = 'ticket `+n+`'`) != 1 {
				t.Errorf("the dead letter of topic %s has lost its note", n)
			}
			if f.count("seambus_rates", `grp = '`+summaryKey(Subscription{Group: "mail", Topic: n})+`'`) > 0 {
				t.Errorf("the summaries of the old name are left for topic %s", n)
			}
		}
	})
}

func TestAProcessLivesWhileItRenewsOneOfItsSummaries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newRenameFixture(t, dialecttest.SQLite(t))
		for topic, state := range map[string]*consume.Snapshot{
			"11": {Member: consume.Member{Host: "web-1"}, Renews: true},
			"22": {Member: consume.Member{Host: "web-1"}, Renews: true, Renewed: true},
			"33": {Member: consume.Member{Host: "web-2"}}, // as the release writes it on SQLite
		} {
			_, err := NewSummaries(f.db, f.of).Report(t.Context(), Subscription{Group: "mail", Topic: topic}, state.Member.Host, state, true)
			f.must(err)
		}
		for _, step := range []struct {
			after   time.Duration
			members int
		}{{89 * time.Second, 1}, {2 * time.Second, 0}} {
			await.Virtual(step.after)
			all, err := readPresences(t.Context(), f.renamer(f.db).run, f.db)
			f.must(err)
			for topic, want := range map[string]int{"11": step.members, "22": step.members, "33": -1} {
				if p := all.Of(Subscription{Group: "mail", Topic: topic}); p.Members != want || len(p.Hosts) != 1 {
					t.Errorf("topic %s after another %v: got %+v, want %d members and a host", topic, step.after, p, want)
				}
			}
		}
	})
}

// Package watchstore has the SQL of bus.Watch. One group of a service appends a copy of each event to
// seambus_watch, and each process reads the copies after its own position, which it keeps in memory.
//
// Positions count from 1, and become visible in their order. So a reader that finds a position without
// a copy knows that it has missed an event, whatever the cause: retention, erase, or [Store.Skip].
//
//	copy.go    a copy, and its encoding
//	store.go   appends and reads copies
//	delete.go  finds and deletes them, after their retention or for package erase
package watchstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/topicnames"
)

// Retention is how long a copy is kept. A process that is further behind has missed events.
const Retention = 10 * time.Minute

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// Group returns the group that copies events for the watchers of a service. If the service's name does
// not fit into that of a group, a digest keeps two services apart.
func Group(service string) string {
	if name := cmp.Or(service, "service") + "-watch"; topicnames.Check("group", name) == nil {
		return name
	}
	start := strings.Trim(notInName.ReplaceAllString(strings.ToLower(service), "-"), "-")
	digest := sha256.Sum256([]byte(service))
	return fmt.Sprintf("%.15s-%x-watch", cmp.Or(start, "service"), digest[:4])
}

// IsGroup reports whether name may be a result of [Group].
func IsGroup(name string) bool { return strings.HasSuffix(name, "-watch") }

// Topic is a topic as one service watches it.
type Topic struct{ Group, Name string }

func (t Topic) String() string { return t.Name + "/" + t.Group }

// Store runs the statements on the inbox's database.
type Store struct {
	*dbpool.Runner

	db *sql.DB
}

// Open checks the tables and the rights on them. It creates the tables on SQLite, and if migrate is true.
func Open(ctx context.Context, db *sql.DB, migrate bool) (*Store, error) {
	s, err := newStore(db)
	if err != nil {
		return nil, err
	}
	schema := dbschema.Of(s.Dialect)
	if migrate || s.CreatesTables() {
		if err := schema.Migrate(ctx, db, dialect.SetWatch); err != nil {
			return nil, err
		}
	}
	return s, s.Pool.Do(ctx, func(ctx context.Context) error {
		if err := schema.Check(ctx, db, dialect.SetWatch, dialect.DefaultPrefix); err != nil || !s.Shared() {
			return err
		}
		return schema.Rights(ctx, db, dialect.SetWatch, dialect.DefaultPrefix, dbschema.Full)
	})
}

const (
	ofTopic = ` WHERE grp = $1 AND topic = $2`
	advance = `INSERT INTO seambus_watch_ends (grp, topic, position) VALUES ($1, $2, $3)
ON CONFLICT (grp, topic) DO UPDATE SET position = seambus_watch_ends.position + excluded.position`
	newest    = `coalesce((SELECT position FROM seambus_watch_ends` + ofTopic + `), 0)`
	insertRow = `($1, $2, $3, $4, $5, {now})`
)

// reserve adds n positions and returns the last one. The topic stays locked until tx ends.
func (s *Store) reserve(ctx context.Context, tx dialect.Querier, t Topic, n int) (last int64, err error) {
	if s.Name() == dialect.Postgres {
		err = s.Row(ctx, tx, advance+` RETURNING position`, t.Group, t.Name, n).Scan(&last)
		return last, err
	}
	if _, err := s.Exec(ctx, tx, advance, t.Group, t.Name, n); err != nil {
		return 0, err
	}
	err = s.Row(ctx, tx, `SELECT `+newest, t.Group, t.Name).Scan(&last)
	return last, err
}

// Append adds copies in their order. A copy that is too large for the server gets only its position.
func (s *Store) Append(ctx context.Context, tx *sql.Tx, t Topic, copies []Copy) error {
	position, err := s.reserve(ctx, tx, t, len(copies))
	if err != nil {
		return err
	}
	position -= int64(len(copies))
	var rows insert
	for _, c := range copies {
		position++
		header, err := c.header()
		if err != nil {
			return err
		}
		size := len(header) + len(c.Payload)
		if len(rows.texts) == pageRows || rows.bytes+size > insertBytes {
			if err := s.flush(ctx, tx, &rows); err != nil {
				return err
			}
		}
		fits, err := s.fits(ctx, tx, header, c.Payload)
		if err != nil {
			return err
		}
		if fits {
			rows.add(size, t.Group, t.Name, position, header, append([]byte{}, c.Payload...))
		}
	}
	return s.flush(ctx, tx, &rows)
}

// insertBytes limits a statement with several copies. It is far below the default max_allowed_packet of
// MariaDB, 16 MiB, because a driver that escapes the values may double them.
const insertBytes = 1 << 20

// insert is the rows of one statement.
type insert struct {
	texts []string
	args  []any
	bytes int
}

func (i *insert) add(size int, args ...any) {
	n := len(i.args)
	i.texts = append(i.texts, strings.NewReplacer("$1", param(n+1), "$2", param(n+2), "$3", param(n+3), "$4", param(n+4), "$5", param(n+5)).Replace(insertRow))
	i.args, i.bytes = append(i.args, args...), i.bytes+size
}

func (s *Store) flush(ctx context.Context, tx *sql.Tx, rows *insert) error {
	if len(rows.texts) == 0 {
		return nil
	}
	_, err := s.Exec(ctx, tx, `INSERT INTO seambus_watch (grp, topic, position, header, payload, copied_at) VALUES `+strings.Join(rows.texts, ", "), rows.args...)
	*rows = insert{}
	return err
}

// fits reports whether the server takes a statement with this one copy. MySQL would close the connection at
// each attempt, and so the later events of the key would never be copied.
func (s *Store) fits(ctx context.Context, tx *sql.Tx, header, payload []byte) (bool, error) {
	size := len(header) + len(payload)
	if s.Name() != dialect.MySQL || size <= insertBytes {
		return true, nil
	}
	size = dialect.EscapedSize(header) + dialect.EscapedSize(payload)
	const statementText = 1024
	var most int
	err := s.Row(ctx, tx, `SELECT @@max_allowed_packet`).Scan(&most)
	return size+statementText <= most, err
}

func param(n int) string { return fmt.Sprint("$", n) }

// Skip adds a position without a copy, so that each reader learns that it has missed something.
func (s *Store) Skip(ctx context.Context, t Topic) error {
	return s.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
		_, err := s.reserve(ctx, tx, t, 1)
		return err
	})
}

// Position is how far a process has read.
type Position struct {
	Number int64
	// stamp is the time of the copy at Number, [noCopy], or zero before the first read. After a restore
	// another copy may have the number.
	stamp int64
	// server has answered. A new primary may lack copies whose events the broker has deleted.
	server int64
	// rows limits the next page after one that was cut by its bytes, because the server reads all rows
	// of the limit to learn their sizes. Zero means pageRows.
	rows int
}

// noCopy is the stamp of a position whose copy was deleted before it was looked at. Only a restore can
// give that position a copy again.
const noCopy = -1

// End returns the position after which new copies come.
func (s *Store) End(ctx context.Context, t Topic) (p Position, err error) {
	err = s.Row(ctx, s.db, `SELECT `+newest+`, `+dialect.ServerID, t.Group, t.Name).Scan(&p.Number, &p.server)
	return p, err
}

// These limit a statement, and the memory of a reader. A page ends with the copy that reaches pageBytes.
const (
	pageRows  = 50
	pageBytes = 4 << 20
)

// Page is what follows a position.
type Page struct {
	Copies []Copy
	Next   Position
	// Missed is true if events may be missing before or among the copies.
	Missed bool
	// More is true if the next page may have copies already.
	More bool
}

// readPage is one statement, so the end and the copies belong to the same moment. The second LIMIT is
// pageRows. It tells PostgreSQL's planner that the cost does not grow with the table.
const readPage = `SELECT ` + newest + `, ` + dialect.ServerID + `,
  coalesce((SELECT {micros copied_at} FROM seambus_watch` + ofTopic + ` AND position = $3 {noscan position}), 0),
  coalesce(w.position, 0), coalesce(w.stamp, 0), w.header, w.payload
FROM (SELECT 1 AS n) one LEFT JOIN (
  SELECT c.position, c.stamp, c.header, c.payload, sum(c.bytes) OVER (ORDER BY c.position) - c.bytes AS ahead FROM (
    SELECT position, {micros copied_at} AS stamp, header, payload, length(header) + length(payload) AS bytes
    FROM seambus_watch` + ofTopic + ` AND position > {hidden $3} ORDER BY position LIMIT {hidden $4}
  ) c {postgres ORDER BY c.position LIMIT 50}
) w ON w.ahead < $5 ORDER BY w.position`

// Read returns the copies after a position.
func (s *Store) Read(ctx context.Context, t Topic, after Position) (Page, error) {
	page := Page{Next: after}
	var end, stamp int64
	read, size, rows := 0, 0, cmp.Or(after.rows, pageRows)
	err := s.Rows(ctx, s.db, func(r *sql.Rows) error {
		var c Copy
		var at Position
		var header []byte
		if err := r.Scan(&end, &at.server, &stamp, &at.Number, &at.stamp, &header, &c.Payload); err != nil {
			return err
		}
		if page.Next.server = at.server; at.Number == 0 {
			page.Next.stamp = cmp.Or(after.stamp, stamp, noCopy)
			return nil
		}
		page.Missed = page.Missed || at.Number != page.Next.Number+1
		page.Next, size = at, size+len(header)+len(c.Payload)
		read++
		if err := c.readHeader(header); err == nil {
			page.Copies = append(page.Copies, c)
		} else {
			page.Missed = true
		}
		return nil
	}, readPage, t.Group, t.Name, after.Number, rows, pageBytes)
	if err != nil {
		return Page{}, err
	}
	if rewound := end < after.Number || stamp != 0 && after.stamp != 0 && stamp != after.stamp; rewound {
		return Page{Next: Position{Number: end, server: page.Next.server}, Missed: true}, nil
	}
	if page.More = read == rows || size >= pageBytes; page.More {
		page.Next.rows = min(2*read, pageRows)
	}
	if !page.More && page.Next.Number < end {
		page.Missed, page.Next.Number, page.Next.stamp = true, end, 0
	}
	page.Missed = page.Missed || page.Next.server != after.server
	return page, nil
}

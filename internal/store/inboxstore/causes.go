package inboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Causes groups dead letters by their cause, and stores operators' notes on the causes.
type Causes struct {
	*database

	lists *Lists
}

// Cause is a group of dead letters with the same cause.
type Cause struct {
	ID          string
	Count       int // up to a bound
	Recent      int // of these, parked since a time, up to the bound
	First, Last Parked
	// Oldest and Latest are the earliest and the latest time at which a letter was parked. If there are
	// more than fewLetters, they are the times of First and Last.
	Oldest, Latest time.Time
	Note           CauseNote
}

// fewLetters is the largest number of letters for which the times of a cause are corrected.
const fewLetters = 50

// CauseNote is an operator's note about a cause. It is empty if there is no note.
type CauseNote struct {
	By, Text, Link string
	At             time.Time
}

// Note writes a note in place of the earlier one. An empty text removes it.
func (s *Causes) Note(ctx context.Context, id string, n CauseNote) error {
	if n.Text == "" {
		_, err := s.Exec(ctx, s.db, `DELETE FROM seambus_notes WHERE cause = $1`, id)
		return err
	}
	_, err := s.Exec(ctx, s.db, `INSERT INTO seambus_notes (cause, who, note, link, at) VALUES ($1, $2, $3, $4, {now})
ON CONFLICT (cause) DO UPDATE SET who = excluded.who, note = excluded.note, link = excluded.link, at = excluded.at`, id, n.By, n.Text, n.Link)
	return err
}

// notesFrom returns the notes about the causes from first to last.
func (s *Causes) notesFrom(ctx context.Context, first, last string) (map[string]CauseNote, error) {
	notes := make(map[string]CauseNote)
	err := s.slow.Rows(ctx, s.db, func(rows *sql.Rows) error {
		var id string
		var n CauseNote
		var at int64
		err := rows.Scan(&id, &n.By, &n.Text, &n.Link, &at)
		n.At = dialect.Time(at)
		notes[id] = n
		return err
	}, `SELECT cause, who, note, link, {micros at} FROM seambus_notes WHERE cause >= $1 AND cause <= $2`, first, last)
	return notes, err
}

// List returns causes in the order of their ids, after a given id. It counts the letters of each
// only up to a limit.
func (s *Causes) List(ctx context.Context, after string, since time.Time, limit, most int) (all []Cause, err error) {
	recent, err := s.firstSince(ctx, since)
	if err != nil {
		return nil, err
	}
	_, next, err := s.countCause(ctx, after, recent, 0)
	for err == nil && next != "" && len(all) < limit {
		var c Cause
		if c, next, err = s.countCause(ctx, next, recent, most); c.Count > 0 { // at zero an operator has redriven or discarded the last letter meanwhile
			all = append(all, c)
		}
	}
	if err != nil {
		return all, err
	}
	return s.describeCauses(ctx, all, since)
}

// Largest returns the causes with the most letters among the latest dead letters, largest first.
func (s *Causes) Largest(ctx context.Context, since time.Time, latest, limit, most int) ([]Cause, error) {
	recent, err := s.firstSince(ctx, since)
	if err != nil {
		return nil, err
	}
	ids, err := dbpool.Collect(ctx, s.Runner, s.db, dbpool.Column[string], `SELECT cause FROM (SELECT cause FROM seambus_parked {index seambus_parked_state}
  WHERE state >= 'dead' AND state <= 'dead' ORDER BY state DESC, seq DESC LIMIT $1) n
WHERE cause <> '' GROUP BY cause ORDER BY count(*) DESC, cause LIMIT $2`, latest, limit)
	if err != nil {
		return nil, err
	}
	all := make([]Cause, len(ids))
	for i, id := range slices.Sorted(slices.Values(ids)) { // describeCauses needs this order
		if all[i], _, err = s.countCause(ctx, id, recent, most); err != nil {
			return nil, err
		}
	}
	all, err = s.describeCauses(ctx, all, since)
	slices.SortFunc(all, func(a, b Cause) int { return cmp.Or(b.Count-a.Count, slices.Index(ids, a.ID)-slices.Index(ids, b.ID)) })
	return all, err
}

// LatestLetters returns the latest dead letters, newest first, and then the latest letter of each of the
// first causes that is not among them. They have no payloads.
func (s *Causes) LatestLetters(ctx context.Context, latest, causes int) ([]Parked, error) {
	q := selectParked("seambus_parked_state", false)
	q.Add(` WHERE state >= 'dead' AND state <= 'dead' ORDER BY state DESC, seq DESC LIMIT ?`, latest)
	all, err := s.lists.list(ctx, q)
	if err != nil || len(all) < latest {
		return all, err
	}
	var others dialect.List
	var c Cause
	for id, n := "", 0; n <= causes; n++ { // the first one only finds the next id
		if c, id, err = s.countCause(ctx, id, sql.NullInt64{}, 1); err != nil {
			return nil, err
		}
		if c.Count > 0 && c.Last.Sequence < all[latest-1].Sequence {
			others = append(others, c.Last.Sequence)
		}
		if id == "" {
			break
		}
	}
	letters, err := s.letters(ctx, others)
	return append(all, letters...), err
}

// letters returns the parked events with these sequences, newest first and without payloads.
func (s *Causes) letters(ctx context.Context, wanted dialect.List) ([]Parked, error) {
	if wanted == nil {
		return nil, nil
	}
	q := selectParked("", false)
	q.Add(` WHERE seq {in ?} ORDER BY seq DESC`, wanted)
	return s.lists.list(ctx, q)
}

// ByID returns one cause. Its count is zero if no dead letter has it.
func (s *Causes) ByID(ctx context.Context, id string, since time.Time, most int) (Cause, error) {
	recent, err := s.firstSince(ctx, since)
	if err != nil {
		return Cause{}, err
	}
	c, _, err := s.countCause(ctx, id, recent, most)
	if err != nil || c.Count == 0 {
		return c, err
	}
	all, err := s.describeCauses(ctx, []Cause{c}, since)
	if err != nil || len(all) == 0 {
		return Cause{}, err
	}
	return all[0], nil
}

// firstSince returns the sequence number of the first event that was parked since a time. Events
// that were parked later have higher numbers. The result is null if no event was.
func (s *Causes) firstSince(ctx context.Context, since time.Time) (first sql.NullInt64, err error) {
	err = s.slow.Row(ctx, s.db, `SELECT seq FROM seambus_parked {index seambus_parked_time} WHERE parked_at >= $1 ORDER BY parked_at, seq LIMIT 1`,
		dialect.Micros(since)).Scan(&first)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return first, err
}

// These statements search a range of causes and sort by the cause, although the range has only one
// value. PostgreSQL has no index hints, and would otherwise read along the primary key.
const (
	ofCause    = ` FROM seambus_parked {index seambus_parked_cause} WHERE cause >= $1 AND cause <= $1 AND state = 'dead'`
	firstOnes  = ofCause + ` ORDER BY cause, seq LIMIT `
	lastOnes   = ofCause + ` ORDER BY cause DESC, seq DESC LIMIT `
	countCause = `SELECT count(*), coalesce(sum(CASE WHEN seq >= $3 THEN 1 ELSE 0 END), 0), max(seq), (SELECT seq` + firstOnes + `1), (` + nextCause + `)
FROM (SELECT seq` + lastOnes + `$2) n`
	nextCause = `SELECT cause FROM seambus_parked {index seambus_parked_cause} WHERE cause > $1 AND state = 'dead' ORDER BY cause LIMIT 1`
)

// countCause counts the letters of a cause. It sets only the sequence numbers of First and Last. It
// also returns the id of the next cause, which is empty after the last cause.
func (s *Causes) countCause(ctx context.Context, id string, recent sql.NullInt64, most int) (c Cause, next string, err error) {
	var first, last sql.NullInt64
	var following sql.NullString
	if id == "" { // all waiting events have this cause, and a search for its letters would read them
		err = s.slow.Row(ctx, s.db, `SELECT (`+nextCause+`)`, id).Scan(&following)
		return c, following.String, err
	}
	err = s.slow.Row(ctx, s.db, countCause, id, most, recent.Int64).Scan(&c.Count, &c.Recent, &last, &first, &following)
	c.ID, c.First.Sequence, c.Last.Sequence = id, first.Int64, last.Int64
	if !recent.Valid {
		c.Recent = 0
	}
	return c, following.String, err
}

// describeCauses adds the notes and the first and last letters, with one query for all causes. It
// leaves out causes whose letters are gone.
func (s *Causes) describeCauses(ctx context.Context, all []Cause, since time.Time) ([]Cause, error) {
	var wanted dialect.List
	for i := range all {
		wanted = append(wanted, all[i].First.Sequence, all[i].Last.Sequence)
	}
	rows, err := s.letters(ctx, wanted)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	letters := make(map[int64]*Parked)
	for i := range rows {
		letters[rows[i].Sequence] = &rows[i]
	}
	notes, err := s.notesFrom(ctx, all[0].ID, all[len(all)-1].ID)
	if err != nil {
		return nil, err
	}
	var found []Cause
	for _, c := range all {
		first, last := letters[c.First.Sequence], letters[c.Last.Sequence]
		if first == nil && last == nil { // an operator has redriven or discarded them meanwhile
			continue
		}
		c.First, c.Last = *cmp.Or(first, last), *cmp.Or(last, first)
		c.Note, c.Oldest, c.Latest = notes[c.ID], c.First.Time, c.Last.Time
		if c.Oldest.After(c.Latest) {
			c.Oldest, c.Latest = c.Latest, c.Oldest
		}
		found = append(found, c)
	}
	return found, s.correctTimes(ctx, found, since)
}

// correctTimes corrects the times and the recent letters of the causes with few letters. Letters are
// numbered in the order of their times, but a redriven one that fails again keeps its number and gets
// a new time.
func (s *Causes) correctTimes(ctx context.Context, all []Cause, since time.Time) error {
	few := make(map[string]*Cause)
	for i := range all {
		if all[i].Count <= fewLetters {
			few[all[i].ID] = &all[i]
		}
	}
	if len(few) == 0 {
		return nil
	}
	q := new(dialect.Query)
	q.Add(`SELECT cause, min(parked_at), max(parked_at), sum(CASE WHEN parked_at >= ? THEN 1 ELSE 0 END)
FROM seambus_parked {index seambus_parked_cause} WHERE state = 'dead' AND `, dialect.Micros(since))
	q.In(`cause`, slices.Sorted(maps.Keys(few)))
	q.Add(` GROUP BY cause`)
	return s.slow.Rows(ctx, s.db, func(rows *sql.Rows) error {
		var id string
		var oldest, latest int64
		var recent int
		err := rows.Scan(&id, &oldest, &latest, &recent)
		if c := few[id]; c != nil {
			c.Oldest, c.Latest, c.Recent = dialect.Time(oldest), dialect.Time(latest), recent
		}
		return err
	}, q.String(), q.Args...)
}

// FindCauses sets the cause of parked events that have none, at most limit of them. It
// returns their number.
func (s *Causes) FindCauses(ctx context.Context, limit int) (int64, error) {
	found, err := dbpool.Collect(ctx, s.slow, s.db, func(rows *sql.Rows) (p Parked, err error) {
		err = rows.Scan(&p.Sequence, &p.Revision, &p.State, &p.Group, &p.Topic, &p.Type, &p.Class, &p.Reason)
		return p, err
	}, `SELECT seq, revision, state, grp, topic, event_type, class, reason FROM seambus_parked {index seambus_parked_cause} WHERE cause IS NULL LIMIT $1`, limit)
	if err != nil {
		return 0, err
	}
	for i := range found {
		p := &found[i]
		if _, err := s.Exec(ctx, s.db, `UPDATE seambus_parked SET cause = $3 WHERE seq = $1 AND revision = $2 AND cause IS NULL`,
			p.Sequence, p.Revision, p.Cause()); err != nil {
			return 0, err
		}
	}
	return int64(len(found)), nil
}

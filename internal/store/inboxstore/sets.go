package inboxstore

import (
	"bytes"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
)

// MaxSet is the most lanes or events that one call may name. With more values in a condition, MySQL
// may read a whole index.
const MaxSet = 128

// lookup is an index by which a statement finds a set of rows.
type lookup struct {
	table, index string
	// fixed has the conditions that all rows share, and column is the column in which they differ.
	fixed, column string
	number        string // any column for {noscan}
}

const ofSubscription = `grp = $1 AND topic = $2 AND `

var (
	lanesByKey    = lookup{"seambus_held", "PRIMARY", ofSubscription, "partition_key", "touched"}
	versionsByKey = lookup{"seambus_versions", "PRIMARY", ofSubscription, "partition_key", "version"}
	idsOfSource   = lookup{"seambus_inbox", "seambus_inbox_event", ofSubscription + `source = $3 AND `, "event_id", "seq"}
	parkedByID    = lookup{"seambus_parked", "seambus_parked_id", "", "event_id", "seq"}
)

// from returns the table for FROM or UPDATE. Without the hint MySQL would scan a small table, and wait
// for the locks of other rows.
func (l lookup) from() string { return l.table + ` {mysql FORCE INDEX (` + l.index + `)}` }

// deleteFrom returns the start of a DELETE. MySQL accepts a hint only in this form.
func (l lookup) deleteFrom() string { return `DELETE {mysql ` + l.table + `} FROM ` + l.from() }

// Whether a statement locks the rows of its set.
const (
	toRead  = ` OFFSET 0` // keeps PostgreSQL from merging the subquery
	toWrite = ` FOR NO KEY UPDATE`
)

// among returns the WHERE clause for the rows with these values, and adds the values to args. It locks
// rows in the order of the values' bytes, which is that of [Lane.Compare].
//
// For IN, PostgreSQL would read all rows of the subscription until the table has statistics. So it looks
// up each value, and the statement uses the rows' addresses. If another transaction changes a row
// meanwhile, the statement locks that row but skips it. So lock the rows first if each one must change.
func (s *database) among(l lookup, purpose string, values []string, args ...any) (string, []any) {
	values = slices.Compact(slices.Sorted(slices.Values(values)))
	where, noscan := ` WHERE `+l.fixed+l.column, ` {noscan `+l.number+`}`
	next := func(value string) string {
		args = append(args, value)
		return "$" + strconv.Itoa(len(args))
	}
	switch {
	case len(values) == 1:
		where += ` = ` + next(values[0]) + noscan
	case s.Name() == dialect.Postgres: // One text serves all sizes, because planning takes longer than running.
		var array dialect.Array
		for _, value := range values {
			array.Add(value)
		}
		where = ` WHERE ctid = ANY (ARRAY(SELECT r.ctid FROM unnest({array ` + next(array.String()) + ` AS text}) AS wanted,
  LATERAL (SELECT ctid FROM ` + l.table + where + ` = wanted` + noscan + purpose + `) r))` + noscan
	default:
		list := make([]string, 1<<bits.Len(uint(len(values)-1))) // so that there are few different texts
		for i := range list {
			list[i] = next(values[min(i, len(values)-1)])
		}
		where += ` IN (` + strings.Join(list, ", ") + `)`
	}
	return where, args
}

// insertRows returns an INSERT with one row for each element. row has a question mark for each value.
func insertRows[T any](start, row, end string, all []T, values func(T) []any) (string, []any) {
	q := new(dialect.Query)
	before := start + ` VALUES `
	for _, one := range all {
		q.Add(before)
		q.Add(row, values(one)...)
		before = `, `
	}
	return q.String() + end, q.Args
}

// insertSet is [insertRows] for columns of strings, integers or []byte. Only strings and integers may be nil.
// PostgreSQL receives one array per column, because it needs longer to parse and plan hundreds of
// parameters than to insert their rows.
func insertSet[T any](s *database, start, row, end string, all []T, values func(T) []any) (string, []any) {
	if s.Name() != dialect.Postgres || len(all) == 1 {
		return insertRows(start, row, end, all, values)
	}
	rows := each(all, values)
	var args []any
	param := func(value any) string {
		args = append(args, value)
		return "$" + strconv.Itoa(len(args))
	}
	var arrays, names []string
	unnested := func(column []any) string {
		array, kind := arrayOf(column)
		name := "c" + strconv.Itoa(len(names)+1)
		arrays, names = append(arrays, `{array `+param(array)+` AS `+kind+`}`), append(names, name)
		return name
	}
	for i, first := range rows[0] {
		column := each(rows, func(r []any) any { return r[i] })
		var value string
		if _, binary := first.([]byte); binary { // an array would need hex digits, which double the size
			joined, starts, sizes := joinBytes(column)
			value = `substr((SELECT CAST(` + param(joined) + ` AS bytea)), CAST(` + unnested(starts) + ` AS integer), CAST(` + unnested(sizes) + ` AS integer))`
		} else {
			value = unnested(column)
		}
		row = strings.Replace(row, `?`, value, 1)
	}
	return start + ` SELECT ` + row[1:len(row)-1] + ` FROM unnest(` + strings.Join(arrays, `, `) + `) AS r (` + strings.Join(names, `, `) + `)` + end, args
}

// arrayOf returns the text of a PostgreSQL array, and the type of its elements.
func arrayOf(values []any) (text, kind string) {
	size := 0
	for _, value := range values {
		s, _ := value.(string)
		size += len(s) + len(s)/4 + len(`,NULL`) // with room for escaped quotes
	}
	array, kind := make(dialect.Array, 0, size), "bigint"
	for _, value := range values {
		switch v := value.(type) {
		case nil:
			array.AddNull()
		case string:
			array.Add(v)
			kind = "text"
		default:
			array.Add(fmt.Sprint(v))
		}
	}
	return array.String(), kind
}

// joinBytes concatenates values of type []byte. It also returns the start of each, counted from 1, and its size.
func joinBytes(values []any) (joined []byte, starts, sizes []any) {
	parts := each(values, func(value any) []byte { return value.([]byte) })
	start := 1
	for _, part := range parts {
		starts, sizes = append(starts, start), append(sizes, len(part))
		start += len(part)
	}
	return bytes.Join(parts, nil), starts, sizes
}

// each converts each element with the given function.
func each[From, To any](all []From, of func(From) To) []To {
	results := make([]To, len(all))
	for i, one := range all {
		results[i] = of(one)
	}
	return results
}

// forEach calls do for each element, until one call fails.
func forEach[T any](all []T, do func(T) error) error {
	for _, one := range all {
		if err := do(one); err != nil {
			return err
		}
	}
	return nil
}

func (l Lane) key() string { return l.Key }

func (p *Parked) sequence() int64 { return p.Sequence }

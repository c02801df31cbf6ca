package dbpool

import (
	"math"
	"strconv"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// If a process freezes or loses its network in a transaction, the server keeps the locks, and other
// processes wait for them. So each transaction tells the server how long it may be idle. After this
// time the server ends the session. A stricter limit of the session stays in force.
//
// On PostgreSQL the setting ends with the transaction, also behind a pooler. On MySQL and MariaDB it
// belongs to the session: after the transaction it is restored, or the connection is closed.

// idleMost is shorter than [Patience], so a statement that waits for the locks gets them in time.
const idleMost = 10 * time.Second

// Idle returns how long a transaction may be idle if no code of the user runs in it.
func (p *Pool) Idle() time.Duration {
	if p.patience == 0 {
		return p.idle
	}
	return min(p.idle, p.patience*2/3)
}

// IdleAtMost returns a pool like p, whose transactions may be idle for at most limit.
func (p *Pool) IdleAtMost(limit time.Duration) *Pool {
	other := NewPool(p.db, p.dialect, p.patience)
	other.idle = min(p.idle, limit)
	return other
}

// IdleSeconds rounds a limit up to seconds. It returns zero, which means no limit, if PostgreSQL
// cannot store so long a time.
func IdleSeconds(limit time.Duration) int64 {
	if limit <= 0 || limit > math.MaxInt32*time.Millisecond-time.Second {
		return 0
	}
	return int64((limit + time.Second - 1) / time.Second)
}

// IdleOnPostgres returns an expression that sets the limit, and is never NULL. seconds is a number
// or a parameter. Zero changes nothing.
func IdleOnPostgres(seconds string) string {
	const name = `'idle_in_transaction_session_timeout'`
	return `set_config(` + name + `, CAST(coalesce(least(nullif(CAST(` + seconds + ` AS integer), 0) * 1000,
  nullif(CAST(date_part('epoch', CAST(current_setting(` + name + `) AS interval)) * 1000 AS integer), 0)), 0) AS text), true)`
}

// IdleOnMySQL returns a statement that sets the limit. It may run several times in a transaction.
// seconds is a number or a parameter, and must not be zero.
func IdleOnMySQL(seconds string) string {
	return `SET @seambus_wait = COALESCE(@seambus_wait, @@session.wait_timeout),
  @@session.wait_timeout = CAST(LEAST(@@session.wait_timeout, ` + seconds + `) AS UNSIGNED)`
}

// RestoreOnMySQL undoes [IdleOnMySQL]. It changes nothing if no limit was set.
const RestoreOnMySQL = `SET @@session.wait_timeout = CAST(COALESCE(@seambus_wait, @@session.wait_timeout) AS UNSIGNED), @seambus_wait = NULL`

// idleText returns the statement that sets the limit on a server.
func (p *Pool) idleText(limit time.Duration) string {
	seconds := strconv.FormatInt(IdleSeconds(limit), 10)
	if p.dialect.Name() == dialect.MySQL {
		return IdleOnMySQL(seconds)
	}
	return `SELECT ` + IdleOnPostgres(seconds)
}

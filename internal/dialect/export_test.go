package dialect

import "time"

// SavepointWatch is the check for rollbacks on MySQL. Tests use it on MariaDB too.
var SavepointWatch = savepointWatch(&Pool{dialect: Dialect{name: SQLite}}) // without deadlines

// WithoutBlocks makes p treat MariaDB like MySQL.
func (p *Pool) WithoutBlocks() { p.blocks.Store(new(false)) }

// SetPatience changes the deadline of later calls.
func (p *Pool) SetPatience(d time.Duration) { p.patience = d }

// Parts of the migrator.
var (
	Statements = statements
	Additions  = additions
	RetryLocks = retryLocks
)

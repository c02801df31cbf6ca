package dbpool

import (
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// SavepointWatch is the check for rollbacks on MySQL. Tests use it on MariaDB too.
func SavepointWatch() TxWatch {
	sqlite, _ := dialect.Named("sqlite") // without deadlines
	return savepointWatch(&Pool{dialect: sqlite})
}

// WithoutBlocks makes p treat MariaDB like MySQL.
func (p *Pool) WithoutBlocks() { p.blocks.Store(new(false)) }

// SetPatience changes the deadline of later calls.
func (p *Pool) SetPatience(d time.Duration) { p.patience = d }

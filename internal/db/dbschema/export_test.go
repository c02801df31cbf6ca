package dbschema

// Parts of the migrator.
var (
	Statements = statements
	Additions  = additions
	RetryLocks = Schema{}.retryLocks
)

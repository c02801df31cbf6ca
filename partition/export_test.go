package partition

const Shards = shards

var (
	Hash    = hashOf
	ErrFull = errFull
)

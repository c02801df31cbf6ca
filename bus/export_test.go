package bus

const DefaultBatchSize = defaultBatchSize

var (
	ErrStarted             = errStarted
	ErrUnknownSubscription = errUnknownSubscription
)

package inboxstore

import "time"

// DefaultRetention is how long handled ids are kept by default. It is a week longer than an outbox keeps
// events, so that package verify finds the id of each event, also of one that was published late.
const DefaultRetention = 28 * 24 * time.Hour

// MaxBacklog is the highest count that inbox.Operator.Backlog returns. It keeps the query fast.
const MaxBacklog = 100_000

// MaxCause is the highest count that a cause has. It keeps its query fast.
const MaxCause = 1000

// MaxRefused is the maximum number of refusals that the outcome of a redrive lists. It bounds memory.
const MaxRefused = 1000

package notes

import (
	"context"
	"errors"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/saga"
)

// Mail is an event without an id of its own, so a saga derives one.
type Mail struct {
	To string `json:"to"`
}

func (Mail) EventType() string      { return "mail" }
func (m Mail) PartitionKey() string { return m.To }

// The topics of [Reminder].
var (
	Mails       = event.NewTopic("mails", Mail{})
	SecretMails = event.NewTopic("secret-mails", Mail{}).WithEncryption(keys{})
)

// Reminder starts with a note on [Carts], and sets a deadline at [Future]. The start and each note
// on [Plain] record the same mail, on both topics.
var Reminder = saga.Saga[Order]{Name: "reminder", Retention: Forever, Steps: []saga.Step[Order]{
	saga.Start(Carts, Note.PartitionKey, func(ctx context.Context, o *saga.Instance[Order], n Note) error {
		o.SetDeadline("give-up", Future)
		return remind(ctx, o, n)
	}),
	saga.On(Plain, Note.PartitionKey, remind),
	saga.Ignore[Order, Revision](Plain),
	saga.OnDeadline("give-up", func(_ context.Context, o *saga.Instance[Order]) error {
		return finish(o, "deadline")
	}),
}}

func remind(ctx context.Context, o *saga.Instance[Order], _ Note) error {
	o.State.Steps = append(o.State.Steps, "mail")
	return errors.Join(o.Record(ctx, Mails, Mail{o.ID()}), o.Record(ctx, SecretMails, Mail{o.ID()}))
}

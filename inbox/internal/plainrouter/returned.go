package plainrouter

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/gob"
	"fmt"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// dropTimeout limits the deletion of published messages. After an error they are deleted with their id,
// and until then a bus refuses a copy of the event.
const dropTimeout = 10 * time.Second

// Returned keeps the messages that handlers return. A router publishes them after the commit. If that
// fails or the process ends, the event is delivered again, and is then a duplicate. So the messages
// are stored with the event's id, and each duplicate returns them until one delivery is acknowledged.
// Returned is safe for concurrent use.
type Returned struct {
	cfg Config
	// watched has the *message.Message of each identity whose messages are being published. So a
	// duplicate that follows the acknowledgement returns nothing, even before the deletion.
	watched sync.Map
}

type identity struct{ group, topic, source, id string }

func identityOf(e inboxstore.Event) identity { return identity{e.Group, e.Topic, e.Source, e.ID} }

// stored is a message in the database. The format is gob, because JSON would change metadata that is
// not text. Do not rename the fields.
type stored struct {
	UUID     string
	Metadata map[string]string
	Payload  []byte
}

// NewReturned returns a Returned. It sends no request.
func NewReturned(cfg Config) *Returned { return &Returned{cfg: cfg} }

// Keep stores msgs in the transaction that has claimed e.
func (r *Returned) Keep(ctx context.Context, tx *sql.Tx, e inboxstore.Event, msgs []*message.Message) error {
	all := make([]stored, len(msgs))
	for i, msg := range msgs {
		if msg == nil {
			return fmt.Errorf("message %d is nil", i+1)
		}
		all[i] = stored{UUID: msg.UUID, Metadata: msg.Metadata, Payload: msg.Payload}
	}
	var buf bytes.Buffer
	if err := gob.NewEncoder(&buf).Encode(all); err != nil {
		return err
	}
	return r.cfg.Store.Routers.KeepReturned(ctx, tx, e, buf.Bytes())
}

// Unpublished returns the messages of e that are not known to be published.
func (r *Returned) Unpublished(ctx context.Context, e inboxstore.Event) ([]*message.Message, error) {
	if earlier, ok := r.watched.Load(identityOf(e)); ok {
		select {
		case <-earlier.(*message.Message).Acked():
			return nil, nil
		default:
		}
	}
	data, err := r.cfg.Store.Routers.Returned(ctx, e)
	if err != nil || len(data) == 0 {
		return nil, err
	}
	var all []stored
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(&all); err != nil {
		return nil, err
	}
	msgs := make([]*message.Message, len(all))
	for i, s := range all {
		msgs[i] = message.NewMessage(s.UUID, s.Payload)
		if s.Metadata != nil {
			msgs[i].Metadata = s.Metadata
		}
	}
	return msgs, nil
}

// DropWhenPublished deletes the messages of e in the background, after the router has acknowledged msg.
func (r *Returned) DropWhenPublished(msg *message.Message, e inboxstore.Event) {
	id, values := identityOf(e), context.WithoutCancel(msg.Context())
	r.watched.Store(id, msg)
	go func() {
		defer r.watched.CompareAndDelete(id, msg)
		if !consume.AwaitPublished(msg) {
			return
		}
		ctx, cancel := context.WithTimeout(values, dropTimeout)
		defer cancel()
		if err := r.cfg.Transact(ctx, func(tx *sql.Tx) error { return r.cfg.Store.Routers.DropReturned(ctx, tx, e) }); err != nil {
			r.cfg.Log.Get().WarnContext(ctx, "failed to delete published messages from the inbox", "event_id", e.ID, "group", e.Group, "error", err)
		}
	}()
}

package outbox

import (
	"context"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

// packetReserve is the part of a MySQL packet that is left for the statement's text and other columns.
// It also covers the failure history that an inbox with the same limit stores with a dead letter.
const packetReserve = 128 << 10

// checkSize rejects an event that the relay could not publish, or that the database could not store.
// MySQL would close the connection instead, and only at the commit.
func (o *Outbox) checkSize(topic string, msg *message.Message) error {
	if err := o.cfg.payloads.Check(o.transport.For(topic).Capabilities().Limits, topic, msg); err != nil {
		return err
	}
	limit := o.maxPacket - min(packetReserve, o.maxPacket/8)
	if o.maxPacket == 0 || 2*len(msg.Payload) <= limit {
		return nil
	}
	if size := dialect.EscapedSize(msg.Payload); size > limit {
		err := &transport.LimitError{ID: msg.UUID, Limit: "payload bytes (with SQL escapes)", Max: limit, Got: size}
		return fmt.Errorf("%w, because the database's max_allowed_packet is %d: raise it, and restart this process", err, o.maxPacket)
	}
	return nil
}

func (o *Outbox) readMaxPacket() (bytes int, _ error) {
	if o.cfg.payloads == nil || o.store.Name() != dialect.MySQL {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), dbpool.Patience)
	defer cancel()
	if err := o.db.QueryRowContext(ctx, `SELECT @@max_allowed_packet`).Scan(&bytes); err != nil {
		return 0, fmt.Errorf("read max_allowed_packet: %w", err)
	}
	return bytes, nil
}

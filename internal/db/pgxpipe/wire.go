package pgxpipe

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Deferred statements use the extended query protocol without a Sync message. After an error, the
// server therefore skips everything up to the Sync at the end of the next request. That request can
// never run without the BEGIN or the INSERT before it.

// RunTriggers runs the deferred triggers, which COMMIT would otherwise run after a
// [Statement.AtCommit]. They may acquire locks, or renumber the transaction's earlier events.
const RunTriggers = `SET CONSTRAINTS ALL IMMEDIATE`

// Transaction statuses of the protocol.
const (
	idle          = 'I'
	inTransaction = 'T'
)

// headerSize is the size of a message's type and length.
const headerSize = 5

// terminate is the type of the message that closes a connection.
const terminate = 'X'

// wire is the reader and writer that pgx uses instead of its socket.
type wire struct{ *Pipe }

// Write receives one complete request from pgx.
func (p wire) Write(request []byte) (n int, err error) {
	if p.err != nil && request[0] != terminate {
		return 0, p.err
	}
	if len(p.queued) == 0 && !p.deferBegin {
		return p.w.Write(request)
	}
	switch query, simple := simpleQuery(request); {
	case p.deferBegin && bytes.HasPrefix(query, []byte("begin")):
		p.deferBegin, p.queued = false, append(p.queued, statement{text: string(query), begins: true})
		p.reply("BEGIN", inTransaction)
	case len(p.queued) == 0: // pgx deallocates statements before BEGIN
		return p.w.Write(request)
	case request[0] == terminate, bytes.EqualFold(query, []byte("rollback")):
		err = p.rollback(request)
	case bytes.EqualFold(query, []byte("commit")):
		err = p.commit()
	case simple, len(request) > maxBytes:
		err = p.sendSeparately(request)
	default:
		err = p.send(request)
	}
	return len(request), p.fail(err) // with zero, pgx would assume that nothing was sent
}

// simpleQuery returns the text of a request in the simple query protocol.
func simpleQuery(request []byte) (text []byte, ok bool) {
	if len(request) <= headerSize || request[0] != 'Q' {
		return nil, false
	}
	return request[headerSize : len(request)-1], true
}

// reply answers a request that was not sent.
func (p *Pipe) reply(tag string, status byte) {
	p.replies.Write(encode(p.replies.AvailableBuffer(), &pgproto3.CommandComplete{CommandTag: []byte(tag)}, &pgproto3.ReadyForQuery{TxStatus: status}))
}

// rollback drops the deferred statements.
func (p *Pipe) rollback(request []byte) error {
	unknownToServer := p.queued[0].begins
	if p.queued, p.size = nil, 0; unknownToServer && request[0] != terminate {
		p.reply("ROLLBACK", idle)
		return nil
	}
	_, err := p.w.Write(request)
	return err
}

var (
	syncRequest   = encode(nil, &pgproto3.Sync{})
	commitRequest = encode(nil, &pgproto3.Parse{Query: "COMMIT"}, &pgproto3.Bind{}, &pgproto3.Execute{}, &pgproto3.Sync{})
)

// commit sends the deferred statements and COMMIT in one request.
func (p *Pipe) commit() error {
	first := len(p.queued)
	for ; first > 0 && p.queued[first-1].atCommit; first-- {
		bind := &p.queued[first-1].bind
		flag := len(bind.Parameters) - 1
		bind.Parameters[flag], bind.ParameterFormatCodes[flag] = []byte("t"), pgtype.TextFormatCode
	}
	if first < len(p.queued) {
		p.queued = slices.Insert(p.queued, first, statement{text: RunTriggers})
	}
	p.timeout = 0 // the caller watches COMMIT, which pgx must not cancel
	return p.send(commitRequest)
}

// sendSeparately waits for the deferred statements before it sends request. A simple query has no Sync
// to end the skipping after an error, and a large request would delay the confirmation of BEGIN.
func (p *Pipe) sendSeparately(request []byte) error {
	if err := p.send(syncRequest); err != nil {
		return err
	}
	failed := false
	for {
		kind, message, err := p.receive()
		if err != nil {
			return err
		}
		if failed = failed || kind == 'E'; kind == 'Z' && !failed { // ErrorResponse, ReadyForQuery
			_, err = p.w.Write(request)
			return err
		}
		if p.route(kind, message); kind == 'Z' {
			return nil
		}
	}
}

// send writes the deferred statements and then request.
func (p *Pipe) send(request []byte) error {
	out := p.out[:0]
	for i := range p.queued {
		s := &p.queued[i]
		if s.text != "" {
			out = encode(out, &pgproto3.Parse{Query: s.text})
		}
		out = encode(out, &s.bind, &pgproto3.Execute{})
		if s.begins && p.timeout > 0 {
			out = encode(out, &pgproto3.Flush{})
			p.startTimer()
		}
	}
	out = append(out, request...)
	if p.sent, p.queued, p.size = p.queued, nil, 0; cap(out) <= maxBytes/4 {
		p.out = out
	}
	_, err := p.w.Write(out)
	return err
}

func encode(buf []byte, messages ...pgproto3.Message) []byte {
	for _, m := range messages {
		buf, _ = m.Encode(buf) // fails only for messages far above maxBytes
	}
	return buf
}

var errBypassed = errors.New("a request has bypassed the deferred statements of its transaction")

// Read returns the server's messages, except for the results of deferred statements.
func (p wire) Read(buf []byte) (int, error) {
	for p.replies.Len() == 0 && len(p.sent) > 0 {
		kind, message, err := p.receive()
		if err != nil {
			return 0, p.fail(err)
		}
		p.route(kind, message)
	}
	switch {
	case p.replies.Len() > 0:
		return p.replies.Read(buf)
	case len(p.queued) > 0:
		return 0, p.fail(errBypassed)
	}
	n, err := p.r.Read(buf)
	return n, p.explain(err)
}

// receive reads one message, which is valid until the next call.
func (p *Pipe) receive() (kind byte, message []byte, err error) {
	header, err := p.r.Peek(headerSize)
	if err != nil {
		return 0, nil, err
	}
	kind, size := header[0], 1+int(binary.BigEndian.Uint32(header[1:]))
	if size < headerSize {
		return 0, nil, fmt.Errorf("invalid length %d of a message from the server", size)
	}
	if message, err = p.r.Peek(min(size, p.r.Size())); len(message) == size {
		_, err = p.r.Discard(size)
	} else if err == nil {
		var large bytes.Buffer
		_, err = io.CopyN(&large, p.r, int64(size))
		message = large.Bytes()
	}
	return kind, message, err
}

// route consumes a message that belongs to a deferred statement, and passes any other on to pgx.
func (p *Pipe) route(kind byte, message []byte) {
	switch kind {
	case '1', '2', 'D': // ParseComplete, BindComplete, DataRow
		return
	case 'C': // CommandComplete
		p.finish(pgconn.NewCommandTag(string(bytes.TrimSuffix(message[headerSize:], []byte{0}))).RowsAffected(), nil)
		return
	case 'E':
		var response pgproto3.ErrorResponse
		_ = response.Decode(message[headerSize:]) // pgx reports a malformed message
		err := pgconn.ErrorResponseToPgError(&response)
		// Without BEGIN, later statements would commit by themselves. And pgx would keep using the
		// name of a prepared statement that the server has lost.
		const unknownStatement = "26000"
		if len(p.sent) > 0 && p.sent[0].begins || err.Code == unknownStatement {
			p.err = err
		}
		p.finish(0, err)
		p.sent = nil // the server skips the others
	}
	p.replies.Write(message)
}

// finish reports the result of the oldest statement that was sent.
func (p *Pipe) finish(rows int64, err error) {
	if len(p.sent) == 0 {
		return
	}
	s := p.sent[0]
	if p.sent = p.sent[1:]; len(p.sent) == 0 {
		p.sent = nil // frees the arguments
	}
	if s.begins && p.timer != nil {
		p.timer.Stop()
	}
	if s.done != nil {
		s.done(rows, err)
	}
}

func (p *Pipe) startTimer() {
	if p.timer != nil {
		p.timer.Reset(p.timeout)
		return
	}
	p.timer = time.AfterFunc(p.timeout, func() {
		p.timedOut.Store(true)
		_ = p.socket.Close()
	})
}

// fail makes the connection unusable after an error, because the state of its transaction is unknown.
func (p *Pipe) fail(err error) error {
	if err == nil {
		return nil
	}
	if p.timer != nil {
		p.timer.Stop()
	}
	p.sent, p.queued, p.err = nil, nil, p.explain(err)
	return p.err
}

// explain adds the reason to the error of a socket that the timer has closed.
func (p *Pipe) explain(err error) error {
	if err != nil && p.timedOut.Load() {
		return fmt.Errorf("%w within %v of BEGIN (a silent connection): %w", dialect.ErrNoAnswer, p.timeout, err)
	}
	return err
}

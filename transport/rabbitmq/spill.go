package rabbitmq

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"os"
	"slices"
	"sync"
)

// RabbitMQ limits a consumer only by a number of messages, and [prefetch] must not change. So the
// payloads that exceed the subscription's part of read_ahead wait in a temporary file.

const (
	// smallPayload is the largest payload that always stays in memory.
	smallPayload = 4 << 10
	// blockBytes is the unit in which the file is used. Messages finish in any order, and equal
	// blocks let a new payload take the place of any old ones.
	blockBytes = 64 << 10
)

// spill holds the payloads of a session. Its file has no name, so it ends with the process. The
// file is encrypted with a key that is only in memory, because events may have personal data.
type spill struct {
	mu       sync.Mutex
	inMemory int      // bytes
	file     *os.File // nil until it is needed
	aead     cipher.AEAD
	blocks   int64   // in the file
	free     []int64 // offsets of unused blocks
	sealed   []byte  // buffer of add
}

// spilled is the place of a payload in the file. It is zero for a payload in memory.
type spilled struct {
	offsets []int64 // of its blocks
	bytes   int
}

// add moves the payload of it to the file, unless it fits into budget. After an error the payload
// stays in memory.
func (s *spill) add(it *item, budget int) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(it.msg.Payload) > smallPayload && s.inMemory+cap(it.msg.Payload) > budget {
		if it.spilled, err = s.write(it.msg.Payload); err == nil {
			it.msg.Payload = nil
		}
	}
	s.inMemory += cap(it.msg.Payload)
	return err
}

func (s *spill) write(payload []byte) (spilled, error) {
	if s.file == nil {
		if err := s.open(); err != nil {
			return spilled{}, err
		}
	}
	s.sealed = s.aead.Seal(s.sealed[:0], nil, payload, nil) //nolint:gosec // this AEAD draws its own nonce
	at := spilled{bytes: len(s.sealed)}
	for block := range slices.Chunk(s.sealed, blockBytes) {
		if len(s.free) == 0 {
			s.free = append(s.free, s.blocks*blockBytes)
			s.blocks++
		}
		offset := s.free[0]
		s.free, at.offsets = s.free[1:], append(at.offsets, offset)
		if _, err := s.file.WriteAt(block, offset); err != nil {
			s.release(at)
			return spilled{}, err
		}
	}
	return at, nil
}

func (s *spill) open() error {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	block, err := aes.NewCipher(key)
	if err == nil {
		s.aead, err = cipher.NewGCMWithRandomNonce(block)
	}
	if err == nil {
		s.file, err = os.CreateTemp("", "seambus-")
	}
	if err == nil {
		_ = os.Remove(s.file.Name()) // on Windows this works only after close
	}
	return err
}

// read returns a payload from the file. It needs no lock, because the blocks belong to the caller.
func (s *spill) read(at spilled) ([]byte, error) {
	sealed := make([]byte, at.bytes)
	for i, offset := range at.offsets {
		if _, err := s.file.ReadAt(sealed[i*blockBytes:min((i+1)*blockBytes, at.bytes)], offset); err != nil {
			return nil, err
		}
	}
	return s.aead.Open(sealed[:0], nil, sealed, nil)
}

// remove frees the memory or the blocks of a finished message.
func (s *spill) remove(it *item) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inMemory -= cap(it.msg.Payload)
	s.release(it.spilled)
}

func (s *spill) release(at spilled) {
	s.free = append(s.free, at.offsets...)
	if s.blocks > 0 && int64(len(s.free)) == s.blocks {
		s.blocks, s.free, s.sealed = 0, nil, nil
		_ = s.file.Truncate(0) // otherwise the space is freed with the session
	}
}

func (s *spill) close() {
	if s.file != nil {
		_ = errors.Join(s.file.Close(), os.Remove(s.file.Name())) // nothing in it is needed
	}
}

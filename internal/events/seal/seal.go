// Package seal has the format of encrypted payloads. Databases and brokers contain it, so it must not
// change.
//
//	bytes  content
//	8      "\x07seambus"
//	1      version: 1
//	1+n    name of the key, after its length
//	1+n    content type of the plaintext, after its length
//	24     random salt
//	16     key check
//	4      CRC-32 (IEEE, big-endian) of all bytes above
//	12+n+16  AES-256-GCM: random nonce, ciphertext, tag
//
// HKDF-Expand with SHA-256 turns the named key into 48 bytes; its info is all bytes before the key check.
// The first 32 are the AES key, and the others are the key check. So each payload has its own AES key,
// and GCM's limit of 2^32 random nonces for a key does not apply.
//
// The additional data of GCM is all bytes before the nonce, and then each bound text after its length
// (4 bytes, big-endian).
//
// The key check distinguishes a wrong key from a changed ciphertext. The CRC distinguishes a damaged
// name from the name of a missing key. Only GCM's tag protects against deliberate changes.
package seal

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"strings"
)

const (
	// ContentType is the media type of encrypted payloads. No codec has it, so a ciphertext is
	// never decoded as an event.
	ContentType = "application/vnd.seambus.encrypted"
	// KeyBytes is the length of a key.
	KeyBytes = 32

	// Neither JSON nor protobuf can begin with this byte. So decoding fails even if the content type
	// is ignored.
	magic   = "\x07seambus"
	version = 1

	maxName    = 64
	saltBytes  = 24
	checkBytes = 16
	gcmBytes   = 12 + 16
)

var (
	// ErrChanged means that no key can decrypt the payload.
	ErrChanged = errors.New("the ciphertext, or the id, type or schema version of its event, was changed")
	// ErrName means that a text cannot be the name of a key.
	ErrName = errors.New("the name of a key must have 1 to 64 letters, digits, '.', '_' and '-', and must not begin with '.'")

	errOtherKey = errors.New("the producer has another key with this name: install the producer's key")
)

// ValidName reports whether name can be the name of a key. Such a name is safe in a path.
func ValidName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	return name != "" && len(name) <= maxName && name[0] != '.' && strings.Trim(name, allowed) == ""
}

// Overhead returns how many bytes [Seal] adds at most.
func Overhead(contentType string) int {
	return len(magic) + 3 + maxName + len(contentType) + saltBytes + checkBytes + crc32.Size + gcmBytes
}

// Seal encrypts plain. [Sealed.Open] needs the same bound texts.
func Seal(name string, key []byte, contentType string, plain []byte, bound ...string) ([]byte, error) {
	if !ValidName(name) {
		return nil, ErrName
	}
	if len(contentType) > math.MaxUint8 {
		return nil, fmt.Errorf("the content type has %d bytes, want at most %d", len(contentType), math.MaxUint8)
	}
	var salt [saltBytes]byte
	_, _ = rand.Read(salt[:]) // it never fails
	out := make([]byte, 0, Overhead(contentType)+len(plain))
	out = append(append(out, magic...), version)
	out = append(append(out, byte(len(name))), name...)
	out = append(append(out, byte(len(contentType))), contentType...)
	out = append(out, salt[:]...)
	aead, check, err := derive(key, out)
	if err != nil {
		return nil, err
	}
	out = append(out, check...)
	out = binary.BigEndian.AppendUint32(out, crc32.ChecksumIEEE(out))
	return aead.Seal(out, nil, plain, additional(out, bound)), nil //nolint:gosec // this AEAD draws a random nonce itself
}

func derive(key, info []byte) (aead cipher.AEAD, check []byte, err error) {
	if len(key) != KeyBytes {
		return nil, nil, fmt.Errorf("the key has %d bytes, want %d random bytes", len(key), KeyBytes)
	}
	derived, err := hkdf.Expand(sha256.New, key, string(info), KeyBytes+checkBytes)
	if err != nil {
		return nil, nil, err
	}
	block, err := aes.NewCipher(derived[:KeyBytes])
	if err != nil {
		return nil, nil, err
	}
	aead, err = cipher.NewGCMWithRandomNonce(block)
	return aead, derived[KeyBytes:], err
}

func additional(header []byte, bound []string) []byte {
	data := append(make([]byte, 0, 2*len(header)), header...)
	for _, text := range bound {
		data = append(binary.BigEndian.AppendUint32(data, uint32(len(text))), text...)
	}
	return data
}

// Is reports whether data begins like an encrypted payload.
func Is(data []byte) bool { return bytes.HasPrefix(data, []byte(magic)) }

// Sealed is a parsed payload. Its fields are not authenticated before Open succeeds.
type Sealed struct {
	KeyName, ContentType string

	header, body []byte
}

// Parse reads the header of a payload. The result shares data.
func Parse(data []byte) (s Sealed, err error) {
	if !Is(data) || len(data) == len(magic) {
		return Sealed{}, ErrChanged
	}
	if v := data[len(magic)]; v != version {
		return Sealed{}, fmt.Errorf("the ciphertext has format %d, want %d: it was changed, or needs a later release", v, version)
	}
	rest := data[len(magic)+1:]
	s.KeyName, rest = cutText(rest)
	s.ContentType, rest = cutText(rest)
	sum := len(data) - len(rest) + saltBytes + checkBytes
	if len(data) < sum+crc32.Size+gcmBytes || binary.BigEndian.Uint32(data[sum:]) != crc32.ChecksumIEEE(data[:sum]) || !ValidName(s.KeyName) {
		return Sealed{}, ErrChanged
	}
	s.header, s.body = data[:sum+crc32.Size], data[sum+crc32.Size:]
	return s, nil
}

// cutText reads a text after its length. If data is too short, both results are empty.
func cutText(data []byte) (text string, rest []byte) {
	if len(data) == 0 || len(data) <= int(data[0]) {
		return "", nil
	}
	end := 1 + int(data[0])
	return string(data[1:end]), data[end:]
}

// Open returns the plaintext. Each error except [ErrChanged] is about the key.
func (s Sealed) Open(key []byte, bound ...string) ([]byte, error) {
	at := len(s.header) - crc32.Size - checkBytes
	aead, check, err := derive(key, s.header[:at])
	if err != nil {
		return nil, err
	}
	if subtle.ConstantTimeCompare(check, s.header[at:at+checkBytes]) != 1 {
		return nil, errOtherKey
	}
	plain, err := aead.Open(nil, nil, s.body, additional(s.header, bound))
	if err != nil {
		return nil, ErrChanged
	}
	return plain, nil
}

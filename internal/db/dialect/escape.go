package dialect

import "bytes"

// EscapedSize returns the size of value in a MySQL statement whose parameters the driver has interpolated.
func EscapedSize(value []byte) int {
	size := len(value)
	for _, escaped := range []byte("\x00\n\r\x1a'\"\\") {
		size += bytes.Count(value, []byte{escaped})
	}
	return size
}

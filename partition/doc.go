// Package partition provides the building blocks for handling events with different partition keys
// in parallel while preserving the ordering of each key: a stable hash ([Of]), a FIFO queue per key
// ([Lanes]), and a low watermark for committing offsets ([Watermark]). It imports only the standard
// library.
package partition

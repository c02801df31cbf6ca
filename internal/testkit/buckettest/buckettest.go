// Package buckettest tests implementations of payload.Bucket.
package buckettest

import (
	"bytes"
	"crypto/rand"
	"errors"
	"slices"
	"testing"

	"github.com/seambus/seambus/payload"
)

// Run checks the contract of [payload.Bucket], with an object of the given size.
func Run(t *testing.T, b payload.Bucket, size int) {
	t.Helper()
	ctx, prefix := t.Context(), "seambus/"+rand.Text()
	data := bytes.Repeat([]byte("0123456"), size/7)
	names := []string{prefix + "-a.bin", prefix + "-b.bin"}
	if err := errors.Join(b.Put(ctx, names[0], []byte("old")), b.Put(ctx, names[0], data), b.Put(ctx, names[1], data[:1])); err != nil {
		t.Fatal(err)
	}
	for _, limit := range []int{3, len(data) + 1} {
		if got, err := b.Get(ctx, names[0], limit); err != nil || !bytes.Equal(got, data[:min(limit, len(data))]) {
			t.Errorf("Get with the limit %d returned %d bytes and %v", limit, len(got), err)
		}
	}
	var listed []string
	err := b.List(ctx, prefix, func(name string) error {
		listed = append(listed, name)
		return b.Delete(ctx, name)
	})
	if err != nil || !slices.Equal(listed, names) {
		t.Errorf("List returned %v and %v, want %v", listed, err, names)
	}
	if _, err := b.Get(ctx, names[0], 1); !errors.Is(err, payload.ErrNotFound) {
		t.Errorf("Get of a deleted object returned %v", err)
	}
	if err := b.Delete(ctx, names[0]); err != nil {
		t.Errorf("Delete of a deleted object returned %v", err)
	}
}

// RunMissing checks that a bucket that does not exist is an outage, and is not mistaken for an empty one.
func RunMissing(t *testing.T, b payload.Bucket) {
	t.Helper()
	_, err := b.Get(t.Context(), "seambus/a.bin", 1)
	for method, err := range map[string]error{"Get": err, "List": b.List(t.Context(), "seambus/", nil)} {
		if err == nil || errors.Is(err, payload.ErrNotFound) {
			t.Errorf("%s returned %v", method, err)
		}
	}
}

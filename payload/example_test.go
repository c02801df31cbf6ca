package payload_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"

	"github.com/seambus/seambus/payload"
)

// Your own Bucket must report a missing object as ErrNotFound. The event is then
// dead-lettered, whereas any other error is an outage. For a complete service, see package blobstore.
func ExampleErrNotFound() {
	dir, err := os.MkdirTemp("", "payloads")
	if err != nil {
		log.Fatal(err)
	}
	defer os.Remove(dir)

	get := func(_ context.Context, name string, limit int) ([]byte, error) {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, payload.ErrNotFound
		}
		return data[:min(limit, len(data))], err
	}

	_, err = get(context.Background(), "expired.bin", 1<<20)
	fmt.Println(errors.Is(err, payload.ErrNotFound))
	// Output: true
}

// Package blobstore keeps large payloads in a bucket of gocloud.dev/blob.
//
// It supports file:// URLs itself. For a cloud, import gocloud's driver, so that your program links
// only the SDK that it needs:
//
//	import _ "gocloud.dev/blob/s3blob"    // s3://bucket?region=eu-west-1
//	import _ "gocloud.dev/blob/gcsblob"   // gs://bucket
//	import _ "gocloud.dev/blob/azureblob" // azblob://container
package blobstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"gocloud.dev/blob"
	"gocloud.dev/blob/fileblob"
	"gocloud.dev/gcerrors"

	"github.com/seambus/seambus/payload"
)

var driverPackages = map[string]string{"s3": "s3blob", "gs": "gcsblob", "azblob": "azureblob", "mem": "memblob"}

// Open opens the bucket at a gocloud URL, such as file:///var/lib/payloads or s3://bucket. It is a
// [payload.Driver]. It sends no request to a cloud store, but a directory must exist.
func Open(ctx context.Context, bucketURL string) (payload.Bucket, error) {
	u, err := url.Parse(bucketURL)
	if err != nil || u.Scheme == "" {
		return nil, errors.New("blobstore: not a URL: write file:///directory or s3://bucket, for example")
	}
	if u.User != nil {
		return nil, errors.New("blobstore: the URL contains credentials: remove them, and use those of the cloud's SDK")
	}
	if !blob.DefaultURLMux().ValidBucketScheme(u.Scheme) {
		remedy := "use file, s3, gs or azblob"
		if name := driverPackages[u.Scheme]; name != "" {
			remedy = fmt.Sprintf(`add import _ "gocloud.dev/blob/%s"`, name)
		}
		return nil, fmt.Errorf("blobstore: this program has no driver for %s://: %s", u.Scheme, remedy)
	}
	b := new(bucket)
	if u.Scheme == fileblob.Scheme {
		if b.dir, err = prepareDirectory(u); err != nil {
			return nil, err
		}
	}
	if b.blobs, err = blob.OpenBucket(context.WithoutCancel(ctx), u.String()); err != nil { // some drivers refresh tokens with this context
		return nil, fmt.Errorf("blobstore: %w", err)
	}
	return b, nil
}

// prepareDirectory returns the directory of a file URL, and sets the URL's options.
func prepareDirectory(u *url.URL) (string, error) {
	dir := u.Path
	switch {
	case u.Host != "" && u.Host != ".":
		return "", fmt.Errorf("blobstore: the file URL has the host %q: write file:///absolute/path or file://./relative/path", u.Host)
	case u.Host == "." || os.PathSeparator != '/':
		dir = strings.TrimPrefix(dir, "/")
	}
	q := u.Query()
	q.Set("no_tmp_dir", "true") // a rename from the temporary directory fails if that is on another file system
	q.Set("metadata", "skip")
	u.RawQuery = q.Encode()
	return filepath.Abs(filepath.FromSlash(dir))
}

// New adapts a bucket that you have opened, for example with your own S3 client. Closing the result
// closes b.
func New(b *blob.Bucket) payload.Bucket { return &bucket{blobs: b} }

type bucket struct {
	blobs *blob.Bucket
	dir   string // empty unless the bucket is a directory
}

func (b *bucket) Put(ctx context.Context, name string, data []byte) error {
	if err := b.checkDirectory(); err != nil { // otherwise the driver would create it
		return err
	}
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	var file *os.File
	w, err := b.blobs.NewWriter(ctx, name, &blob.WriterOptions{
		ContentType: "application/octet-stream",
		BeforeWrite: func(as func(any) bool) error { as(&file); return nil },
	})
	if err != nil {
		return err
	}
	if _, err = w.Write(data); err == nil && file != nil {
		err = file.Sync()
	}
	if err != nil {
		abort()
		_ = w.Close() // it only reports the abort
		return err
	}
	if err := w.Close(); err != nil || file == nil {
		return err
	}
	syncDirectory(filepath.Dir(file.Name()))
	return nil
}

// syncDirectory makes a rename durable. Some file systems do not support this.
func syncDirectory(path string) {
	if dir, err := os.Open(path); err == nil { //nolint:gosec // the path is inside the bucket
		_ = errors.Join(dir.Sync(), dir.Close())
	}
}

func (b *bucket) Get(ctx context.Context, name string, limit int) ([]byte, error) {
	r, err := b.blobs.NewReader(ctx, name, nil)
	if err != nil {
		return nil, b.classify(ctx, err)
	}
	defer r.Close() //nolint:errcheck // it was only read
	size := int64(limit)
	if r.Size() >= 0 {
		size = min(size, r.Size())
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(r, data); err != nil {
		return nil, err
	}
	return data, nil
}

// classify distinguishes a missing object from a missing bucket, which gocloud reports with the same
// code. A missing bucket is an outage, because otherwise a wrong URL would dead-letter every large event.
func (b *bucket) classify(ctx context.Context, err error) error {
	if gcerrors.Code(err) != gcerrors.NotFound {
		return err
	}
	if err := b.checkDirectory(); err != nil {
		return err
	}
	if b.dir == "" {
		if _, _, err := b.blobs.ListPage(ctx, blob.FirstPageToken, 1, nil); err != nil {
			return err
		}
	}
	return payload.ErrNotFound
}

func (b *bucket) checkDirectory() (err error) {
	if b.dir != "" {
		_, err = os.Stat(b.dir)
	}
	return err
}

func (b *bucket) List(ctx context.Context, prefix string, fn func(name string) error) error {
	if err := b.checkDirectory(); err != nil { // the driver would report an empty bucket
		return err
	}
	for objects := b.blobs.List(&blob.ListOptions{Prefix: prefix}); ; {
		o, err := objects.Next(ctx)
		if err == io.EOF { //nolint:errorlint // a wrapped EOF is a broken connection
			return nil
		}
		if err == nil {
			err = fn(o.Key)
		}
		if err != nil {
			return err
		}
	}
}

func (b *bucket) Delete(ctx context.Context, name string) error {
	if err := b.classify(ctx, b.blobs.Delete(ctx, name)); !errors.Is(err, payload.ErrNotFound) {
		return err
	}
	return nil
}

func (b *bucket) Close() error { return b.blobs.Close() }

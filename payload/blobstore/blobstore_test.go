package blobstore_test

import (
	"os"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/buckettest"
	"github.com/seambus/seambus/payload/blobstore"
)

func TestDirectory(t *testing.T) {
	dir := t.TempDir()
	b, err := blobstore.Open(t.Context(), "file://"+dir)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	buckettest.Run(t, b, 1<<20)
	os.RemoveAll(dir)
	if err := b.Put(t.Context(), "seambus/a.bin", nil); err == nil {
		t.Error("Put has created the missing directory")
	}
	buckettest.RunMissing(t, b)
}

func TestOpenExplainsAWrongURL(t *testing.T) {
	for url, want := range map[string]string{
		"/var/lib/payloads":              "not a URL",
		"gs://bucket":                    `import _ "gocloud.dev/blob/gcsblob"`,
		"file://payloads":                "file://./relative/path",
		"file://" + t.TempDir() + "/not": "no such file",
		"s3://user:secret@bucket":        "contains credentials",
	} {
		if _, err := blobstore.Open(t.Context(), url); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", url, err, want)
		}
	}
}

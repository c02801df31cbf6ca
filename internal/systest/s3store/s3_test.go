package s3store_test

import (
	"os"
	"testing"

	_ "gocloud.dev/blob/s3blob"

	"github.com/seambus/seambus/internal/testkit/buckettest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/payload/blobstore"
)

func TestPayloadStoreOnS3(t *testing.T) {
	endpoint := testlevel.Server(t, "SEAMBUS_TEST_S3_ENDPOINT")
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "seambus", "AWS_SECRET_ACCESS_KEY": "seambus-test", "AWS_SESSION_TOKEN": "", "AWS_PROFILE": "",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}
	open := func(bucket string) payload.Bucket {
		b, err := blobstore.Open(t.Context(), "s3://"+bucket+"?region=us-east-1&use_path_style=true&response_checksum_validation=when_required&endpoint="+endpoint)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { b.Close() })
		return b
	}
	buckettest.Run(t, open("seambus"), 20<<20) // a multipart upload
	buckettest.RunMissing(t, open("missing"))
}

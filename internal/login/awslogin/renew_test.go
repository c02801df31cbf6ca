package awslogin_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/seambus/seambus/internal/login/awslogin"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestCredentialsAreRenewedBeforeTheyEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var issued int
		var down error
		role := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			issued++
			return aws.Credentials{AccessKeyID: fmt.Sprint(issued), SecretAccessKey: "fake", CanExpire: true, Expires: time.Now().Add(time.Hour)}, down
		})
		source := &awslogin.Source{Given: &aws.Config{Region: "eu-west-1", Credentials: aws.NewCredentialsCache(role)}}
		after := func(d time.Duration, want string) {
			t.Helper()
			await.Work(d)
			cfg, err := source.In(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			if got, err := cfg.Credentials.Retrieve(t.Context()); err != nil || got.AccessKeyID != want {
				t.Fatalf("got credentials %q, %v; want %q", got.AccessKeyID, err, want)
			}
		}
		after(0, "1")
		after(54*time.Minute, "1")
		after(2*time.Minute, "2")
		down = errors.New("the token service is down")
		after(56*time.Minute, "2")
	})
}

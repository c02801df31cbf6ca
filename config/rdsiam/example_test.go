package rdsiam_test

import (
	"context"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/seambus/seambus/config/rdsiam"
)

// Tokens are signed locally. Most programs pass nil to use the AWS SDK's default credentials, and
// hand the result to config.WithRDSIAM.
func ExampleTokens() {
	sign := rdsiam.Tokens(&aws.Config{
		Region: "eu-west-1",
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: "example", SecretAccessKey: "example"}, nil
		}),
	})
	token, err := sign(context.Background(), "", "db.example.com:5432", "shop")
	fmt.Println(strings.Contains(token, "DBUser=shop"), err)
	// Output: true <nil>
}

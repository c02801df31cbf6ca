// Package mskiam adds IAM authentication for Amazon MSK to the Kafka transport. It is a separate
// package so that other programs do not link the AWS SDK.
package mskiam

import (
	"context"

	"github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/seambus/seambus/internal/login/awslogin"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// Driver is [kafka.Driver] with support for the msk_iam SASL mechanism. Pass it instead of
// kafka.Driver. Credentials come from the AWS SDK's default credential chain.
func Driver() transport.Settings {
	s := kafka.Driver().(*kafka.Settings)
	s.IAMToken = signWith(nil)
	return s
}

func signWith(cfg *aws.Config) func(context.Context, string) (string, error) {
	source := &awslogin.Source{Given: cfg}
	return func(ctx context.Context, region string) (string, error) {
		c, err := source.In(ctx, region)
		if err != nil {
			return "", err
		}
		token, _, err := signer.GenerateAuthTokenFromCredentialsProvider(ctx, c.Region, c.Credentials)
		return token, err
	}
}

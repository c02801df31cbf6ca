// Package mskiam logs in at Amazon MSK with an IAM role. It is a package of its own, so that other
// programs do not link the AWS SDK.
//
//	t, err := kafka.New(ctx, brokers, kafka.WithTLS(nil), kafka.WithOAuthBearer(mskiam.Tokens(nil), nil))
package mskiam

import (
	"context"

	"github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/seambus/seambus/internal/login/awslogin"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// Driver is [kafka.Driver] with the SASL mechanism msk_iam added. Pass it instead of kafka.Driver.
// Credentials come from the standard sources of the AWS SDK.
func Driver() transport.Settings {
	s := kafka.Driver().(*kafka.Settings)
	s.IAMToken = signWith(nil)
	return s
}

// Tokens returns a function for [kafka.WithOAuthBearer] that signs tokens with the region and the
// credentials of cfg. If cfg is nil, the standard configuration of the AWS SDK is loaded for the
// first token.
func Tokens(cfg *aws.Config) func(context.Context) (string, error) {
	sign := signWith(cfg)
	return func(ctx context.Context) (string, error) { return sign(ctx, "") }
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

// Package rdsiam signs the tokens with which a database of Amazon RDS or Aurora accepts an IAM role
// instead of a password. It is a package of its own, so that other programs do not link the AWS SDK.
//
//	cfg, err := config.Load("seambus.yaml", config.WithRDSIAM(rdsiam.Tokens(nil)))
package rdsiam

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/feature/rds/auth"

	"github.com/seambus/seambus/internal/login/awslogin"
)

// Tokens returns a function that signs a token for the user of the database at address, host:port.
// A token can open connections for 15 minutes. An empty region means that of cfg. If cfg is nil,
// the standard configuration of the AWS SDK is loaded for the first token.
//
// If you open the database without a configuration file, call the function in your driver's
// BeforeConnect hook.
func Tokens(cfg *aws.Config) func(ctx context.Context, region, address, user string) (string, error) {
	source := &awslogin.Source{Given: cfg}
	return func(ctx context.Context, region, address, user string) (string, error) {
		c, err := source.In(ctx, region)
		if err != nil {
			return "", err
		}
		return auth.BuildAuthToken(ctx, address, c.Region, user, c.Credentials)
	}
}

// Package rdsiam signs IAM authentication tokens for Amazon RDS and Aurora, which replace database
// passwords. It is a separate package so that other programs do not link the AWS SDK.
//
//	cfg, err := config.Load("seambus.yaml", config.WithRDSIAM(rdsiam.Tokens(nil)))
package rdsiam

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/feature/rds/auth"

	"github.com/seambus/seambus/internal/login/awslogin"
)

// Tokens returns a function that signs a token for user at address (host:port). A token is valid
// for new connections for 15 minutes. An empty region selects the region of cfg. If cfg is nil, the
// AWS SDK's default configuration is loaded when the first token is needed.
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

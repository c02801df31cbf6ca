// Package awslogin finds the region and the credentials with which tokens of AWS IAM are signed.
package awslogin

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
)

// Source keeps the configuration of the AWS SDK, and with it the SDK's cache of credentials. It is
// safe for concurrent use.
type Source struct {
	// Given is the program's configuration. If it is nil, the SDK's standard one is loaded at the
	// first use.
	Given *aws.Config

	loaded sync.Map // maps regions to aws.Config
}

// In returns the configuration for a region. An empty region means that of the configuration.
func (s *Source) In(ctx context.Context, region string) (aws.Config, error) {
	cfg, err := s.load(ctx, region)
	cfg.Region = cmp.Or(region, cfg.Region)
	switch {
	case err != nil:
	case cfg.Region == "":
		err = errors.New("no region: set region, or AWS_REGION in the environment")
	case cfg.Credentials == nil:
		err = errors.New("no credentials: set Credentials in the aws.Config")
	default:
		cfg.Credentials = renewing{cfg.Credentials}
	}
	return cfg, err
}

func (s *Source) load(ctx context.Context, region string) (aws.Config, error) {
	if s.Given != nil {
		return *s.Given, nil
	}
	known, ok := s.loaded.Load(region)
	if !ok {
		cfg, err := config.LoadDefaultConfig(ctx, config.WithRegion(region))
		if err != nil {
			return cfg, err
		}
		known, _ = s.loaded.LoadOrStore(region, cfg)
	}
	return known.(aws.Config), nil
}

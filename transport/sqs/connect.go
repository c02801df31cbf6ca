package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/safetext/password"
)

// Connect returns SQS and SNS clients with the AWS SDK's default configuration, which reads
// credentials, region and endpoint from the environment, shared files or the instance role. A
// non-empty region or endpoint overrides it. Connect calls neither service, so missing permissions
// cause an error only on first use.
//
// If endpoint is a loopback address, the EC2 metadata service is not used for credentials, unless
// the environment variable AWS_EC2_METADATA_DISABLED is false.
func Connect(ctx context.Context, region, endpoint string) (Client, TopicClient, error) {
	sqs, sns, err := clients(ctx, region, "", endpoint)
	if err != nil {
		return nil, nil, fmt.Errorf("sqs: connect: %w", err)
	}
	return sqs, sns, nil
}

// connections is the number of idle connections that the HTTP client keeps. Many calls wait for
// messages or settle them at the same time. The SDK's default is ten; other connections would be
// opened and closed for every call.
const connections = 256

func clients(ctx context.Context, region, profile, endpoint string) (*awssqs.Client, *awssns.Client, error) {
	if password.InSource(endpoint).All() && password.MayBeIn(endpoint) { // the SDK's errors would quote it
		return nil, nil, errors.New("endpoint contains credentials that cannot be parsed: remove them, because AWS does not use them")
	}
	cfg, err := awsconfig.LoadDefaultConfig(ctx, func(o *awsconfig.LoadOptions) error {
		o.Region, o.SharedConfigProfile = region, profile
		o.HTTPClient = awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
			t.MaxIdleConns, t.MaxIdleConnsPerHost = connections, connections
		})
		if isLoopback(endpoint) && os.Getenv("AWS_EC2_METADATA_DISABLED") == "" {
			o.EC2IMDSClientEnableState = imds.ClientDisabled // an emulator does not need the machine's role
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	if cfg.Region == "" {
		return nil, nil, errors.New("no region: set region, or AWS_REGION in the environment")
	}
	var at *string
	if endpoint != "" {
		at = &endpoint
	}
	return awssqs.NewFromConfig(cfg, func(o *awssqs.Options) {
			o.BaseEndpoint, o.HTTPClient = cmp.Or(at, o.BaseEndpoint), renewing(o.HTTPClient)
		}),
		awssns.NewFromConfig(cfg, func(o *awssns.Options) {
			o.BaseEndpoint, o.HTTPClient = cmp.Or(at, o.BaseEndpoint), renewing(o.HTTPClient)
		}), nil
}

func isLoopback(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}
